chapter: Your own application, and AWS
title: From your code to a pod
cluster: none
text: |
  So far the images were ready-made. For a program of your own you write a Dockerfile: it names an image to begin with,
  the files to copy into it, and the command to start. A build makes an image of that, and the nodes fetch it from a
  server of images, a registry. On one machine, Navarch hands it to the nodes itself.

  Try it on a cluster from `navarch up`. In Navarch's repository, as root:

    cat examples/hello/Dockerfile
    navarch image build examples/hello
    kubectl create deployment hello --image=hello --port=8080

  After each change, build again and type `kubectl rollout restart deployment/hello`. docs/images.md has the rest:
  images from Docker, a registry for several machines, and private ones.

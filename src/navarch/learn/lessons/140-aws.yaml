chapter: Your own application, and AWS
title: A cluster on AWS, without an account
cluster: none
text: |
  On AWS, the service EKS runs the control plane for you, and your nodes are machines that you rent. All that you have
  learned holds there. What is new is at the edges: a Service gets one of Amazon's load balancers, a claim gets an EBS
  disk, images come from the registry ECR, and a pod's service account can stand for an IAM role. Host names are kept
  in Route 53, and an autoscaler rents more nodes while pods are Pending.

  Teams usually write such a cluster down for Terraform, which then calls AWS for them. Here you make those calls yourself.

  Navarch has AWS in a box, on which you can try this with the real `aws` command. In Navarch's repository, as root:

    script/up --name box --cloud aws-local
    eval "$(navarch aws env --name box)"

  "On AWS, without an account" in README.md goes on from there. Each subject has a page:

    docs/aws/eks.md              a cluster and its node groups
    docs/aws/load-balancers.md   Services; docs/aws/alb.md has Ingresses
    docs/aws/volumes.md          claims on EBS
    docs/aws/autoscaling.md      more nodes for Pending pods
    docs/aws/identity.md         users and pods with IAM roles
    examples/aws/README.md       an application of your own, on DynamoDB

# These keys protect nothing: they are this test's, and public. "this key is for this test only!!"
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
  - aesgcm:
      keys:
      - {name: test-only, secret: dGhpcyBrZXkgaXMgZm9yIHRoaXMgdGVzdCBvbmx5ISE=}
  - identity: {}
- resources: [configmaps]
  providers:
  - secretbox:
      keys:
      - {name: test-only, secret: dGhpcyBrZXkgaXMgZm9yIHRoaXMgdGVzdCBvbmx5ISE=}
  - identity: {}

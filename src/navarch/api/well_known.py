"""Keys of labels, annotations and taints that mean the same to several parts (upstream's well_known_labels.go and
well_known_taints.go)."""

# -- nodes

HOSTNAME = "kubernetes.io/hostname"
OS, ARCH = "kubernetes.io/os", "kubernetes.io/arch"
ZONE, REGION = "topology.kubernetes.io/zone", "topology.kubernetes.io/region"
POD_NETWORK = "navarch.io/pod-network"
"""How a node is attached to the network, in JSON."""

# -- taints of nodes

NOT_READY, UNREACHABLE = "node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"
UNSCHEDULABLE = "node.kubernetes.io/unschedulable"
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"
TO_BE_DELETED = "ToBeDeletedByClusterAutoscaler"

# -- services

SERVICE_NAME = "kubernetes.io/service-name"
"""An EndpointSlice's Service."""
SKIP_MIRROR = "endpointslice.kubernetes.io/skip-mirror"
TRIGGER_TIME = "endpoints.kubernetes.io/last-change-trigger-time"
SOURCE_RANGES = "service.beta.kubernetes.io/load-balancer-source-ranges"
HEADLESS = "service.kubernetes.io/headless"
SERVICE_PROXY_NAME = "service.kubernetes.io/service-proxy-name"
"""Names the proxy that is to serve a Service, where it is not the usual one."""
LOAD_BALANCER_CLEANUP = "service.kubernetes.io/load-balancer-cleanup"
"""The finalizer of a Service that a cloud controller manager has taken on."""

# -- pods

MIRROR = "kubernetes.io/config.mirror"
"""Marks the API's copy of a static pod."""

# -- tokens in secrets

LAST_USED, INVALID_SINCE = "kubernetes.io/legacy-token-last-used", "kubernetes.io/legacy-token-invalid-since"
ACCOUNT_NAME, ACCOUNT_UID = "kubernetes.io/service-account.name", "kubernetes.io/service-account.uid"

MASTERS = "system:masters"
"""The group whose members may do everything, whatever the roles say."""
JOINING_NODES = "system:bootstrappers:navarch:default-node-token"
"""The group of those who have a token of `navarch token create`."""
LOCAL_PROVISIONER, VOLUME_NODE = "navarch.io/local", "navarch.io/node"
"""The provisioner of volumes that are folders of a node, and the annotation of such a volume that names the node."""

ALB_CLASS, ALB_CONTROLLER = "alb", "navarch.io/alb"
"""The classes of a cluster on AWS that become Application Load Balancers, and their controller."""
ALB_INGRESS_CONTROLLERS = ("ingress.k8s.aws/alb", "eks.amazonaws.com/alb", ALB_CONTROLLER)
"""IngressClasses of these are served. `alb` has the first: manifests bring that class along, and a controller cannot be changed."""
INGRESS_CLASS, INGRESS_CONTROLLER = "navarch", "navarch.io/ingress"
"""The name of our IngressClass and GatewayClass, and that of their controller."""
ENVOY_IMAGE = "navarch.local/envoy:installed"
"""The image of proxies, which each node makes of the Envoy that its machine has."""
CSI_ACCOUNT = "csi-controller"
"""The service account in kube-system that the controllers of a cloud's volumes act as."""

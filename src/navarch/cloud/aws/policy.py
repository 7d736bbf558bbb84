"""The IAM policy that a cluster's controllers need. Each of them has its actions here."""

from __future__ import annotations

from navarch.machinery.types import Obj


def _actions(service: str, names: str) -> tuple[str, ...]:
    return tuple(f"{service}:{name}" for name in names.split())


ACTIONS: dict[str, tuple[str, ...]] = {
    "Nodes": _actions("ec2", "DescribeInstances DescribeAvailabilityZones"),
    "Routes": _actions(
        "ec2", "DescribeRouteTables CreateRoute ReplaceRoute DeleteRoute CreateTags ModifyInstanceAttribute"
    ),
    "Volumes": _actions(
        "ec2",
        """DescribeVolumes CreateVolume DeleteVolume AttachVolume DetachVolume ModifyVolume DescribeVolumesModifications
        DescribeSnapshots CreateSnapshot DeleteSnapshot DescribeInstances CreateTags""",
    ),
    "SecurityGroups": _actions(
        "ec2",
        """DescribeSubnets DescribeSecurityGroups CreateSecurityGroup DeleteSecurityGroup CreateTags
        AuthorizeSecurityGroupIngress RevokeSecurityGroupIngress""",
    ),
    "AskedByLoadBalancingInOurName": _actions(
        "ec2",
        """DescribeAccountAttributes DescribeAddresses DescribeAvailabilityZones DescribeInternetGateways
        DescribeNetworkInterfaces DescribeVpcPeeringConnections DescribeVpcs GetSecurityGroupsForVpc""",
    ),
    "LoadBalancers": _actions(
        "elasticloadbalancing",
        """DescribeLoadBalancers CreateLoadBalancer DeleteLoadBalancer SetSubnets SetSecurityGroups SetIpAddressType
        DescribeLoadBalancerAttributes ModifyLoadBalancerAttributes DescribeTags AddTags
        DescribeListeners CreateListener ModifyListener DeleteListener
        DescribeListenerCertificates AddListenerCertificates RemoveListenerCertificates
        DescribeTargetGroups CreateTargetGroup ModifyTargetGroup DeleteTargetGroup
        DescribeTargetGroupAttributes ModifyTargetGroupAttributes
        DescribeTargetHealth RegisterTargets DeregisterTargets""",
    ),
    "ClassicLoadBalancers": _actions(
        "elasticloadbalancing",
        """CreateLoadBalancerListeners DeleteLoadBalancerListeners ConfigureHealthCheck
        RegisterInstancesWithLoadBalancer DeregisterInstancesFromLoadBalancer ApplySecurityGroupsToLoadBalancer
        AttachLoadBalancerToSubnets DetachLoadBalancerFromSubnets
        CreateLoadBalancerPolicy SetLoadBalancerPoliciesForBackendServer""",
    ),
    "ApplicationLoadBalancers": _actions(
        "elasticloadbalancing", "DescribeRules CreateRule ModifyRule DeleteRule SetRulePriorities"
    ),
    "NodeGroups": _actions(
        "autoscaling",
        """DescribeAutoScalingGroups DescribeScalingActivities DescribeLaunchConfigurations
        SetDesiredCapacity TerminateInstanceInAutoScalingGroup""",
    )
    + _actions("ec2", "DescribeInstanceTypes DescribeLaunchTemplateVersions"),
}
"""The name of a statement -> what it allows."""
SERVICE_LINKED_ROLE: Obj = {
    "Sid": "FirstLoadBalancerOfTheAccount",
    "Effect": "Allow",
    "Action": ["iam:CreateServiceLinkedRole"],
    "Resource": "*",
    "Condition": {"StringEquals": {"iam:AWSServiceName": "elasticloadbalancing.amazonaws.com"}},
}


def document() -> Obj:
    """Returns the policy of the control plane's role."""
    allowed = [{"Sid": name, "Effect": "Allow", "Action": [*each], "Resource": "*"} for name, each in ACTIONS.items()]
    return {"Version": "2012-10-17", "Statement": [*allowed, SERVICE_LINKED_ROLE]}

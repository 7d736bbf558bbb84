"""The parts of the box."""

from __future__ import annotations

from navarch.awslocal.ebs import Ebs
from navarch.awslocal.ecr.registry import Registry
from navarch.awslocal.eks.part import Eks
from navarch.awslocal.elb.part import LoadBalancers
from navarch.awslocal.identity.eks_access import EksAccess
from navarch.awslocal.identity.gate import Gate
from navarch.awslocal.identity.issuers import Issuers
from navarch.awslocal.identity.sts import Sts
from navarch.awslocal.images import Images
from navarch.awslocal.interface import Part
from navarch.awslocal.limits import Limits

PARTS: tuple[type[Part], ...] = (
    Gate,  # first: no other part sees a call that it refuses
    Sts,
    Issuers,
    EksAccess,
    Limits,
    Images,
    Ebs,
    LoadBalancers,
    Eks,
    Registry,
)

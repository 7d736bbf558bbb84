"""Which Ingresses share a load balancer, and what their statuses say. A key is that of an Ingress, or the name of a group."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from navarch.api.objects import annotations_of, is_deleting
from navarch.api.well_known import ALB_INGRESS_CONTROLLERS
from navarch.client.ingress_classes import class_name, default_class
from navarch.client.resources import INGRESS_CLASSES, INGRESSES, SERVICES
from navarch.cloud.aws.alb.annotations import PREFIX
from navarch.cloud.aws.alb.controller import FINALIZER, Asked, finalizers_of
from navarch.cloud.aws.alb.ingresses import balancer_for, not_taken
from navarch.controlloop.plan import Action, Caches, Patch, Watch
from navarch.machinery.names import dns1123_subdomain
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of

GROUP = f"{PREFIX}group.name"
GROUP_FINALIZER = "group.alb.navarch.io/"
_BY_KEY = "alb-key"


class IngressGroups:
    kind, resource = "Ingress", INGRESSES

    def __init__(self) -> None:
        self.watches: Sequence[Watch] = (
            Watch(INGRESSES, _ingress_keys, {_BY_KEY: lambda each: [str(key) for key in _keys(each)]}),
            Watch(INGRESS_CLASSES, lambda old, new, caches: _keys(*caches[INGRESSES].list())),
            Watch(SERVICES, _service_keys),
        )

    def asked(self, key: Key, caches: Caches) -> Asked:
        finalizer = FINALIZER if key.namespace else GROUP_FINALIZER + key.name
        near = sorted(caches[INGRESSES].by_index(_BY_KEY, str(key)), key=key_of)
        members = [each for each in near if _home(each) == key and _is_ours(each, caches)]
        staying = set(map(key_of, members))
        leaving = [each for each in near if finalizer in finalizers_of(each) and key_of(each) not in staying]
        asked = Asked(members, leaving, finalizer)
        try:
            if key.namespace and any(GROUP in annotations_of(each) for each in members):
                raise ValueError(f"{GROUP}: it must be a name in lower case, of at most 63 characters")
            if not members:
                return asked
            for each in members:
                if get(_class_of(each, caches) or {}, "spec", "parameters", default=None):
                    raise ValueError(f"the class of Ingress {key_of(each)} has parameters; say the same in annotations")
            made = balancer_for(members, caches[SERVICES])
            return asked._replace(balancer=made, not_taken=[not_taken(e, made, caches[SERVICES]) for e in members])
        except ValueError as error:
            return asked._replace(problem=str(error))

    def note(self, key: Key, asked: Asked) -> None:
        """Its watches need no memory."""

    def statuses(self, asked: Asked, hostname: str, problem: str, now: float) -> list[Action]:
        wanted = [{"hostname": hostname}]
        return [_set_addresses(each, wanted) for each in asked.members if hostname and _addresses(each) != wanted]

    def released(self, obj: Obj, hostname: str, now: float) -> list[Action]:
        """Another controller, or another group, may have written its address by now."""
        alone = len(_held(obj)) == 1
        ours = _addresses(obj) == [{"hostname": hostname}] or (alone and not hostname and _addresses(obj))
        return [_set_addresses(obj, [])] if ours and not is_deleting(obj) else []


def _addresses(ingress: Obj) -> list[Obj]:
    return get(ingress, "status", "loadBalancer", "ingress", default=None) or []


def _set_addresses(ingress: Obj, addresses: list[Obj]) -> Patch:
    metadata = {"resourceVersion": ingress["metadata"]["resourceVersion"]}
    patch = {"metadata": metadata, "status": {"loadBalancer": {"ingress": addresses or None}}}
    return Patch(INGRESSES, key_of(ingress), patch, subresource="status")


def _class_of(ingress: Obj, caches: Caches) -> Obj | None:
    return caches[INGRESS_CLASSES].get("", class_name(ingress) or default_class(caches[INGRESS_CLASSES].list()))


def _is_ours(ingress: Obj, caches: Caches) -> bool:
    """An Ingress whose class is missing stays with whoever has it: a class that is replaced costs no load balancer."""
    found = _class_of(ingress, caches)
    ours = found["spec"].get("controller") in ALB_INGRESS_CONTROLLERS if found else bool(_held(ingress))
    return ours and not is_deleting(ingress)


def _held(ingress: Obj) -> list[str]:
    return [each for each in finalizers_of(ingress) if each == FINALIZER or each.startswith(GROUP_FINALIZER)]


def _home(ingress: Obj) -> Key:
    name = annotations_of(ingress).get(GROUP, "")
    return Key("", name) if 0 < len(name) <= 63 and not dns1123_subdomain(name) else key_of(ingress)


def _keys(*ingresses: Obj) -> set[Key]:
    """Returns where they belong, and where they did."""
    held = (name for each in ingresses for name in finalizers_of(each) if name.startswith(GROUP_FINALIZER))
    return {*map(key_of, ingresses), *map(_home, ingresses), *(Key("", each.partition("/")[2]) for each in held)}


def _ingress_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    return _keys(*filter(None, (old, new)))


def _service_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    near = caches[INGRESSES].list(key_of(new or old or {}).namespace)
    return {_home(each) for each in near if _is_ours(each, caches)}

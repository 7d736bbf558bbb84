"""Picks from all changes of the store those that follow from one user's writes, and makes steps of them.

An object is followed if the user wrote it, if a followed one owns it, or if it names a followed one as an endpoint or a claim.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from navarch.api.objects import controller_of
from navarch.apiserver.history.past import Target
from navarch.apiserver.trace import sentences
from navarch.client.backends import service_name
from navarch.machinery.trees import get
from navarch.machinery.types import GroupResource, Key, Obj

EVENTS = GroupResource("", "events")
MAX_FOLLOWED = 10_000


class Change(NamedTuple):
    """A write to the store. `old` is None for a new object, and `new` for one that is gone."""

    target: Target
    kind: str
    revision: int
    user: str
    old: Obj | None
    new: Obj | None

    @property
    def obj(self) -> Obj:
        return self.new or self.old or {}


class Said(NamedTuple):
    """A step that has no time yet. `about` is KIND/NAME."""

    component: str
    about: str
    text: str
    namespace: str = ""
    revision: int = 0


@dataclass(slots=True)
class Deciders:
    """Asks the controllers and the scheduler of this process for their last decisions. Without them nothing is known."""

    reasons: Callable[[str, Key], Sequence[str]] = lambda account, key: ()
    """Returns the reasons of the controller that acts as a service account, about the object of that key."""
    choice: Callable[[Key], tuple[int, int]] = lambda pod: (0, 0)
    """Returns on how many nodes a pod fitted, and how many there were."""


class Follower:
    """One user's view. `may(verb, target)` tells whether they may read something."""

    def __init__(self, user: str, may: Callable[[str, Target], bool], deciders: Deciders) -> None:
        self._user, self._may, self._deciders = user, may, deciders
        self._followed: set[str] = set()
        self._shown: set[str] = set()
        """The uids of followed objects, and of those among them that the user may read."""
        self._at_images: set[str] = set()
        """The pods whose kubelet has told of an image, which it does only once their sandbox is made."""
        self.unfinished: dict[str, str] = {}
        """By uid, what is still to come of the objects that were shown."""

    def steps(self, change: Change) -> list[Said]:
        if change.target.resource == EVENTS:
            return list(self._of_event(change))
        own, metadata = change.user == self._user, change.obj["metadata"]
        uid: str = metadata["uid"]
        follows = own or uid in self._followed or not self._followed.isdisjoint(_relatives(change))
        if not follows or len(self._followed) >= MAX_FOLLOWED:
            return []
        self._followed.add(uid)
        if own:  # somebody who deletes a pod wants to see what its ReplicaSet does about that
            self._followed.update(owner["uid"] for owner in metadata.get("ownerReferences") or ())
        target = change.target
        # A user who did not name an object learns its name here, which takes the right to list.
        if not (self._may("list", target._replace(name="")) or (own and self._may("get", target))):
            return []
        self._shown.add(uid)
        about = f"{change.kind.lower()}/{target.name}"
        self.unfinished.pop(uid, None)
        if change.new and (rest := sentences.unfinished(change.kind, change.new)):
            self.unfinished[uid] = f"{about} {rest}"
        component, text = self._told(change, own)
        return [Said(component, about, text, target.namespace, change.revision)] if text else []

    def _told(self, change: Change, own: bool) -> tuple[str, str]:
        target, kind, revision, user, old, new = change
        if own:
            return sentences.API_SERVER, sentences.stored(kind, old, new, revision)
        component = sentences.component_of(user)
        if kind == "Pod" and old and component == sentences.API_SERVER:
            component = "node"  # a hollow one writes as the server does
        if kind == "EndpointSlice":
            service = service_name(change.obj["metadata"].get("labels") or {})
            return component, sentences.endpoints(service, old, new)
        if kind == "Pod" and old and new and (node := new["spec"].get("nodeName")) != old["spec"].get("nodeName"):
            ours = component == sentences.SCHEDULER
            counts = self._deciders.choice(Key(target.namespace, target.name)) if ours else ()
            return component, sentences.bound(node, *counts)
        if text := sentences.ordered(kind, old, new):
            return component, text + self._reasons(change, component)
        return component, sentences.reported(kind, old or {}, new or {})

    def _reasons(self, change: Change, account: str) -> str:
        """Returns the reasons of the owner's controller, which it keeps until all of its plan is written."""
        owner = controller_of(change.obj)
        if owner is None or not change.user.startswith(sentences.CONTROLLER_PREFIX):
            return ""
        # The controllers that are asked look after built-in kinds, whose plurals are regular.
        resource = GroupResource(owner["apiVersion"].rpartition("/")[0], f"{owner['kind'].lower()}s")
        key = Key(change.target.namespace, owner["name"])
        reasons = self._deciders.reasons(account, key) if self._may("get", Target(resource, *key)) else ()
        return f" Why: {'; '.join(reasons)}." if reasons else ""

    def _of_event(self, change: Change) -> Iterator[Said]:
        event: Obj = change.new or {}
        regarding: Obj = event.get("involvedObject") or {}
        if regarding.get("uid") not in self._shown or event.get("reason") in sentences.TOLD_BY_CHANGES:
            return
        if self._may("list", change.target._replace(name="")):
            about = f"{regarding.get('kind', '').lower()}/{regarding.get('name', '')}"
            component, text = sentences.component_of(change.user), sentences.event(event)
            if event.get("reason") in ("Pulling", "Pulled") and regarding["uid"] not in self._at_images:
                self._at_images.add(regarding["uid"])
                text = f"The Pod's sandbox is made. {text}"
            yield Said(component, about, text, change.target.namespace)


def _relatives(change: Change) -> Iterator[str]:
    """Yields the uids of the objects whose changes may have led to this one."""
    for obj in filter(None, (change.old, change.new)):
        yield from (owner["uid"] for owner in obj["metadata"].get("ownerReferences") or ())
        if change.kind == "EndpointSlice":
            yield from (get(each, "targetRef", "uid", default="") for each in obj.get("endpoints") or ())
        elif change.kind == "PersistentVolume":
            yield get(obj, "spec", "claimRef", "uid", default="")

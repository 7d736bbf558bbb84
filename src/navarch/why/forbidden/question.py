"""Reads what somebody wants to do: from a verb and a resource, or from the error that kubectl has printed."""

from __future__ import annotations

import re
from collections.abc import Sequence

from navarch.apiserver.auth.interface import Attributes
from navarch.apiserver.auth.rbac import SERVICE_ACCOUNT
from navarch.apiserver.request import ANONYMOUS, User
from navarch.machinery.trees import get
from navarch.why.asking import resolve
from navarch.why.engine import Fetch, Finding
from navarch.why.words import word

ME = User("")
"""Stands for the asker until the server has said who that is."""
COMMANDS = {
    "logs": ("get", "log"),
    "exec": ("create", "exec"),
    "attach": ("create", "attach"),
    "port-forward": ("create", "portforward"),
    "scale": ("patch", "scale"),
    "describe": ("get", ""),
    "edit": ("patch", ""),
    "apply": ("patch", ""),
}
"""Commands of kubectl that are no verbs of the API -> the verb and the subresource that they take."""
REFUSAL = re.compile(
    r'(?:"(?P<name>[^"]*)" is forbidden: )?User "(?P<user>[^"]*)" cannot (?P<verb>\S+) (?:path "(?P<path>[^"]*)"|'
    r'resource "(?P<resource>[^"]*)" in API group "(?P<group>[^"]*)"(?: in the namespace "(?P<namespace>[^"]*)")?)'
)
OTHER_REFUSALS = (
    (
        r"(?:exceeded|failed) quota: ([\w.-]+)",
        "ResourceQuota {0} refuses it",
        "kubectl describe resourcequota/{0} -n {ns}",
    ),
    (
        r'violates PodSecurity "([\w:.]+)"',
        "the namespace allows only pods of the level {0}",
        "kubectl get namespace/{ns} --show-labels",
    ),
    (
        r"namespace ([\w-]+) because it is being terminated",
        "namespace {0} is being deleted",
        "navarch why namespace/{0}",
    ),
    (
        r"error looking up service account ([\w-]+)/([\w.-]+): ",
        "the pod's ServiceAccount {1} does not exist",
        "kubectl create serviceaccount {1} -n {0}",
    ),
    (r"(?:usage|ratio) per (?:Container|Pod|Pers)", "a LimitRange refuses it", "kubectl describe limitrange -n {ns}"),
    (
        r"ValidatingAdmissionPolicy '([\w.-]+)'",
        "ValidatingAdmissionPolicy {0} refuses it",
        "kubectl describe validatingadmissionpolicy/{0}",
    ),
    (
        r'admission webhook "([\w.-]+)" denied',
        "the webhook {0} refuses it",
        "kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations",
    ),
)
"""Refusals that no role would change: a pattern, the reason, and the remedy."""


def user_named(name: str, groups: Sequence[str] = ()) -> User:
    """Returns a user with the groups that all who have such a name are in."""
    if not name:
        return ME
    if name == ANONYMOUS.name:
        return ANONYMOUS
    own: list[str] = []
    if name.startswith(SERVICE_ACCOUNT):
        own = ["system:serviceaccounts", f"system:serviceaccounts:{name.split(':')[2]}"]
    elif name.startswith("system:node:"):
        own = ["system:nodes"]
    return User(name, groups=tuple(dict.fromkeys((*groups, *own, "system:authenticated"))))


def _plain(message: str) -> str:
    """Undoes what logs and terminals do to a message."""
    return " ".join(re.sub(r'\\+"', '"', message).split())


def from_message(message: str, groups: Sequence[str] = ()) -> Attributes | None:
    if not (found := REFUSAL.search(_plain(message))):
        return None
    user = user_named(found["user"], groups)
    if found["path"]:
        return Attributes(user, found["verb"], False, found["path"])
    resource, _, subresource = found["resource"].partition("/")
    where = found["namespace"] or "", found["name"] or ""
    return Attributes(user, found["verb"], True, "", found["group"], "", resource, subresource, *where)


def other_refusal(message: str, namespace: str) -> Finding | None:
    """Explains a message that says "forbidden" for another reason than a missing right."""
    text = _plain(message)
    if "attempting to grant RBAC permissions not currently held" in text:
        reason = "nobody may give rights that they do not have themselves"
        return Finding("failed", reason, "have somebody make it who has those rights, or the verb escalate or bind")
    for pattern, reason, remedy in OTHER_REFUSALS:
        if found := re.search(pattern, text):
            reason = f"no right is missing: {reason.format(*found.groups())}"
            return Finding("failed", reason, remedy.format(*map(word, found.groups()), ns=namespace))
    return None


def from_words(user: User, verb: str, what: str, namespace: str, fetch: Fetch) -> Attributes:
    """Reads a question as it is typed. `what` is a path, or RESOURCE[/NAME][/SUBRESOURCE]. Raises NotFound and Unknown."""
    if what.startswith("/"):
        return Attributes(user, verb.lower(), False, what)
    verb, subresource = COMMANDS.get(verb.lower(), (verb.lower(), ""))
    word, *rest = what.split("/", 2)
    if word in ("users", "groups"):  # these are only impersonated, and discovery does not have them
        return Attributes(user, verb, True, resource=word, name="/".join(rest))
    resource = resolve(word, fetch).resource
    if len(rest) == 2:
        subresource = rest.pop()
    elif rest:
        listed = get(fetch(resource.path().rpartition("/")[0]), "resources", default=())
        if any(each["name"] == f"{resource.plural}/{rest[0]}" for each in listed):
            subresource = rest.pop()
    where = namespace if resource.namespaced else "", "".join(rest)
    return Attributes(user, verb, True, "", resource.group, "", resource.plural, subresource, *where)

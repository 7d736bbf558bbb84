"""GatewayClass: which controller runs the Gateways that name it."""

from __future__ import annotations

from navarch.api.apiextensions.builders import AGE, TEXT, array, checked, column, record, root, text
from navarch.api.gateway.common import CONTROLLER, NAMESPACE, condition_column, define, pending_status, reference
from navarch.machinery.types import Obj


def definition() -> Obj:
    spec = record(
        "The controller and its settings.",
        ["controllerName"],
        controllerName=checked(CONTROLLER, "self == oldSelf", "cannot be changed; make another class"),
        description=text("A few words for readers.", 64, least=0),
        parametersRef=reference("An object with settings for the controller.", namespace=NAMESPACE),
    )
    features = array("What the controller can do.", record("A feature.", ["name"], name=TEXT), 64, key="name")
    status = pending_status("Accepted", supportedFeatures=features)
    schema = root("A sort of Gateways, run by one controller.", spec=spec, status=status)
    columns = [
        column("Controller", ".spec.controllerName"),
        condition_column("Accepted"),
        AGE,
        column("Description", ".spec.description") | {"priority": 1},
    ]
    return define(
        "GatewayClass",
        "gatewayclasses",
        schema,
        short="gc",
        versions=("v1", "v1beta1"),
        columns=columns,
        scope="Cluster",
    )

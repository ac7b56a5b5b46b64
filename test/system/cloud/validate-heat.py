"""Validates a Heat template with Heat's engine, and prints its resolved resources as JSON.

Usage: validate-heat.py TEMPLATE PARAMETERS_JSON
"""
import json
import sys
from pathlib import Path
from unittest import mock

from heat.common import context, messaging, template_format
from heat.engine import constraints, environment, resource, resources, stack, template
from heat.engine.resources.openstack.nova.server import Server
from oslo_config import cfg

path = Path(sys.argv[1])
cfg.CONF(args=[], default_config_files=[], default_config_dirs=[])
messaging.setup("fake://")
resources.initialise()
parsed = template.Template(
    template_format.parse(path.read_text()),
    files={each.name: each.read_text() for each in path.parent.glob("*.yaml")},
    env=environment.Environment({"parameters": json.loads(sys.argv[2])}),
)


def describe(each):
    properties = {name: each.properties[name] for name in each.properties.data}
    result = {"type": each.type(), "deletionPolicy": each.t.deletion_policy(), "properties": properties}
    if isinstance(each, Server):
        replaces = each.needs_replace_with_prop_diff({"user_data"}, each.properties, each.properties)
        result["isReplacedByUserData"] = bool(replaces)
    if each.type() == "OS::Heat::ResourceGroup":
        members = each._parse_nested_stack("members", each.child_template(), {})
        result["members"] = [describe(members[name]) for name in sorted(members)]
    return result


# Only what needs a cloud is replaced: the service catalog, lookups by name, and the IDs of created resources.
plugin = mock.MagicMock()
for finder in ["find_image_by_name_or_id", "find_flavor_by_name_or_id", "find_resourceid_by_name_or_id"]:
    getattr(plugin, finder).side_effect = lambda *args: args[-1]
with (
    mock.patch.object(resource.Resource, "is_service_available", return_value=(True, None)),
    mock.patch.object(resource.Resource, "client_plugin", return_value=plugin),
    mock.patch.object(resource.Resource, "client"),
    mock.patch.object(resource.Resource, "FnGetRefId", lambda self: f"id-of-{self.name}"),
    mock.patch.object(constraints.CustomConstraint, "_is_valid", return_value=True),
    mock.patch.object(Server, "_validate_image_flavor"),
):
    cluster = stack.Stack(context.RequestContext(is_admin=True), "test", parsed)
    cluster.validate()
    for each in cluster.values():
        cluster.defn._resource_data[each.name] = each.node_data()
    cluster.defn._resources.clear()
    print(json.dumps({name: describe(each) for name, each in cluster.items()}))

"""Runs one service of the test cloud on the loopback, with its files in the working directory.

Usage: services.py keystone|nova|heat HYPERVISOR_SOCKET

Keystone, Nova, Placement and Heat are real. Glance, Neutron and Cinder are stand-ins. The OS_ variables name the admin.
"""
import base64
import json
import os
import socket
import subprocess
import sys
import threading
import uuid
from pathlib import Path
from socketserver import ThreadingMixIn
from unittest import mock
from urllib.parse import parse_qsl
from wsgiref.simple_server import WSGIServer, make_server

ROLE, HYPERVISOR = sys.argv[1:]
# OpenStack's programs parse the command line.
del sys.argv[1:]
HERE = Path.cwd()
LOGIN = {name[3:].lower(): value for name, value in os.environ.items() if name.startswith("OS_")}
IMAGES = {name: str(uuid.uuid5(uuid.NAMESPACE_DNS, name)) for name in ["debian-13", "debian-13-patched"]}
NETWORK = "3cb9bc59-5699-4588-a4b1-b87f96708bc6"  # network_1 of Nova's fixture
ENDPOINTS = {
    "compute": "http://127.0.0.1:8774/v2.1",
    "orchestration": "http://127.0.0.1:8004/v1/$(project_id)s",
    "image": "http://127.0.0.1:9292",
    "network": "http://127.0.0.1:9292",
}


class ThreadingServer(ThreadingMixIn, WSGIServer):
    request_queue_size = 128


def serve(port, application):
    server = make_server("127.0.0.1", port, application, ThreadingServer)
    threading.Thread(target=server.serve_forever).start()


def announce():
    (HERE / f"{ROLE}.ready").touch()
    threading.Event().wait()


def write_config(name, sections):
    lines = [f"[{section}]\n" + "".join(f"{k} = {v}\n" for k, v in each.items()) for section, each in sections.items()]
    (HERE / name).write_text("".join(lines))


def database(name):
    return {"connection": f"sqlite:///{HERE}/{name}.db?timeout=60", "sqlite_synchronous": False}


def commit_every_statement():
    """SQLite fails at once if two transactions have read and then write. Single statements wait for each other."""
    from sqlalchemy import Engine, event

    @event.listens_for(Engine, "before_cursor_execute", retval=True)
    def skip_begin(_connection, _cursor, statement, parameters, *_):
        return "SELECT 1" if statement == "BEGIN" else statement, parameters


def keystone():
    (HERE / "keys").mkdir(0o700)
    write_config("keystone.conf", {
        "DEFAULT": {"transport_url": "fake://"},
        "database": database("keystone"),
        "identity": {"password_hash_rounds": 4},
        **{name: {"key_repository": HERE / "keys"} for name in ["fernet_tokens", "fernet_receipts", "credential"]},
    })
    for step in [
        "db_sync",
        "fernet_setup --keystone-user root --keystone-group root",
        f"bootstrap --bootstrap-password {LOGIN['password']} --bootstrap-public-url {LOGIN['auth_url']}"
        " --bootstrap-region-id RegionOne",
    ]:
        subprocess.run([f"{sys.prefix}/bin/keystone-manage", "--config-file", "keystone.conf", *step.split()], check=True)
    os.environ["OS_KEYSTONE_CONFIG_DIR"] = str(HERE)
    import openstack
    from keystone.wsgi.api import application

    commit_every_statement()
    serve(35357, application)
    serve(9292, images_and_networks)
    identity = openstack.connect(load_yaml_config=False, load_envvars=False, **LOGIN).identity
    for kind, url in ENDPOINTS.items():
        service = identity.create_service(name=kind, type=kind)
        identity.create_endpoint(service_id=service.id, interface="public", url=url, region_id="RegionOne")
    announce()


def images_and_networks(environ, start_response):
    """The part of Glance's and Neutron's APIs with which a client looks up a name."""
    collections = {"images": IMAGES, "networks": {"private": NETWORK}}
    _version, kind, wanted = (environ["PATH_INFO"].strip("/").split("/") + ["", ""])[:3]
    name = dict(parse_qsl(environ["QUERY_STRING"])).get("name")
    items = [{"name": key, "id": value} for key, value in collections.get(kind, {}).items() if name in (None, key)]
    if wanted:
        body = next((each if kind == "images" else {"network": each} for each in items if each["id"] == wanted), None)
    elif kind:
        body = {kind: items}
    else:
        link = {"rel": "self", "href": f"{ENDPOINTS['image']}/v2.0/"}
        body = {"versions": [{"id": "v2.0", "status": "CURRENT", "links": [link]}]}
    start_response("200 OK" if body else "404 Not Found", [("Content-Type", "application/json")])
    return [json.dumps(body or {}).encode()]


def tell_hypervisor(action, instance, **details):
    """Returns when hypervisor.ts has carried out the action."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(HYPERVISOR)
        request = {"action": action, "uuid": instance.uuid, "hostname": instance.hostname, **details}
        connection.sendall(json.dumps(request).encode() + b"\n")
        if error := connection.makefile().read():
            raise RuntimeError(error)


def patch_driver():
    from nova.virt.fake import FakeDriver

    def before(method, action):
        original = getattr(FakeDriver, method)

        def replacement(driver, *args, **options):
            action(*args, **options)
            return original(driver, *args, **options)
        setattr(FakeDriver, method, replacement)

    def boot(_context, instance, *_, **__):
        image = next((name for name, value in IMAGES.items() if value == instance.image_ref), "volume")
        tell_hypervisor("boot", instance, image=image, userData=base64.b64decode(instance.user_data or "").decode())

    before("spawn", boot)
    before("power_off", lambda instance, timeout=0, *_: tell_hypervisor("shutdown", instance, seconds=timeout))
    # The timeout is the fifth argument after the instance. The fake driver ends a resize with `spawn`.
    before("migrate_disk_and_power_off", lambda _, instance, *args: tell_hypervisor("shutdown", instance, seconds=args[4]))
    before("destroy", lambda _context, instance, *_, **__: tell_hypervisor("erase", instance))


def patch_cells():
    """The cells' databases do not respond to a listing while the file `cell-down` exists."""
    from nova.compute.instance_list import InstanceLister

    original = InstanceLister.get_by_filters

    def get_by_filters(*args, **options):
        if (HERE / "cell-down").exists():
            raise ConnectionError("the cell is down")
        return original(*args, **options)
    InstanceLister.get_by_filters = get_by_filters


def nova():
    os.environ["OS_NOVA_DISABLE_EVENTLET_PATCHING"] = "1"
    import logging
    import unittest
    import warnings

    from nova.tests.functional import integrated_helpers  # Selects the threading backend, so it comes first.
    from keystonemiddleware import auth_token

    patch_driver()
    patch_cells()
    authenticate = auth_token.filter_factory
    auth_token.filter_factory = lambda conf, **more: authenticate(
        conf, auth_type="password", www_authenticate_uri=LOGIN["auth_url"], interface="public", **LOGIN, **more)

    class Cloud(integrated_helpers._IntegratedTestBase):
        STUB_KEYSTONE = False
        CAST_AS_CALL = False

        def _setup_services(self):
            self.flags(compute_driver="fake.SameHostColdMigrateDriver", allow_resize_to_same_host=True)
            self.flags(api_paste_config=f"{sys.prefix}/etc/nova/api-paste.ini", group="wsgi")
            # Every list of more than two servers has several pages.
            self.flags(max_limit=2, group="api")
            # The default outside Nova's tests. The list with a down cell does not match Nova's own schema.
            self.flags(response_validation="warn", group="api")
            self.stub_out("nova.compute.api.API._check_requested_secgroups", lambda *_: [])
            # The policy exempts the admin, whom the tests use.
            self.policy.set_rules({"os_compute_api:servers:create:zero_disk_flavor": "!"}, overwrite=False)
            self.stub_out("nova.volume.cinder.API.delete", lambda *_: None)
            super()._setup_services()

        def runTest(self):
            warnings.simplefilter("ignore")
            logging.getLogger().handlers = [logging.StreamHandler(sys.__stderr__)]
            logging.getLogger().setLevel(logging.WARNING)
            for name, value in IMAGES.items():
                self.glance.create(None, {**self.glance.image1, "id": value, "name": name, "properties": {}})
            serve(8774, self.api_fixture.app())
            announce()

    unittest.TextTestRunner().run(Cloud())


def heat():
    from oslo_service import backend

    backend.init_backend(backend.BackendType.THREADING)
    from heat.api.openstack import wsgi
    from heat.db import migration
    from heat.engine import constraints, resource, resources, service
    from heat.engine.clients.os import glance, neutron
    from heat.engine.resources.openstack.heat.none_resource import NoneResource
    from heat.engine.resources.openstack.nova.server import Server

    user = {name: LOGIN[name] for name in ["auth_url", "username", "password", "user_domain_id"]}
    write_config("heat.conf", {
        "DEFAULT": {"transport_url": "fake://", "auth_encryption_key": "t" * 32, "use_stderr": True},
        "database": database("heat"),
        "paste_deploy": {"api_paste_config": f"{sys.prefix}/etc/heat/api-paste.ini"},
        "keystone_authtoken": {
            "auth_type": "password", "www_authenticate_uri": LOGIN["auth_url"], "interface": "public", **LOGIN},
        "trustee": {"auth_type": "password", **user},
    })
    sys.argv += ["--config-file", "heat.conf"]
    application = wsgi.init_application()
    migration.db_sync()
    commit_every_statement()

    class StandIn(NoneResource):
        def get_reference_id(self):
            """The first boot mounts no volume whose ID is a placeholder."""
            return f"TEPUI_{self.name}"

    resources.initialise()
    for kind in ["Neutron::Port", "Neutron::SecurityGroup", "Cinder::Volume", "Cinder::VolumeAttachment"]:
        resources.global_env().register_class(f"OS::{kind}", StandIn)
    for target, name, value in [
        (glance.GlanceClientPlugin, "find_image_by_name_or_id", lambda _, image: IMAGES.get(image, image)),
        (neutron.NeutronClientPlugin, "find_resourceid_by_name_or_id", lambda _, _kind, name: name),
        (constraints.CustomConstraint, "_is_valid", lambda *_: True),
        (resource.Resource, "is_service_available", staticmethod(lambda _: (True, None))),
        (Server, "_build_nics", lambda *_, **__: [{"net-id": NETWORK}]),
        (Server, "_validate_image_flavor", lambda *_: None),
        (Server, "store_external_ports", lambda _: None),
    ]:
        mock.patch.object(target, name, value).start()
    service.EngineService("test", "engine").start()
    serve(8004, application)
    announce()


try:
    {"keystone": keystone, "nova": nova, "heat": heat}[ROLE]()
except Exception:
    sys.excepthook(*sys.exc_info())
# The service failed to start, and its threads would keep the process alive.
os._exit(1)

"""Uses Testcontainers as a test suite would."""
import urllib.request

from testcontainers.core.container import DockerContainer
from testcontainers.core.network import Network
from testcontainers.core.wait_strategies import HttpWaitStrategy

with Network() as network:
    web = (
        DockerContainer("nginx")
        .with_network(network)
        .with_network_aliases("site")
        .with_exposed_ports(80)
        .with_copy_into_container(b"copied\n", "/tmp/note")
        .waiting_for(HttpWaitStrategy(80))
    )
    with web:
        url = f"http://{web.get_container_host_ip()}:{web.get_exposed_port(80)}/"
        print("page", urllib.request.urlopen(url).read())
        print("exec", tuple(web.exec(["sh", "-c", "cat /tmp/note; wget -qO- site"])))
        print("logs", web.get_logs())

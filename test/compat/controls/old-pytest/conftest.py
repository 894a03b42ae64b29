import json
import shutil
import subprocess
import sys
import threading
from urllib.request import urlopen

import pytest

FLAGS = "--dev --ephemeral --stop-with-parent --host 127.0.0.1 --port 0 --http 0 --controls".split()


class Ottla:
    def __init__(self, ready):
        self.bootstrap_servers = ready["bootstrapServers"]
        self.http_url = ready["httpUrl"]

    def control(self, name, **arguments):
        with urlopen(f"{self.http_url}/test/{name}", json.dumps(arguments).encode()) as response:
            return json.load(response)


@pytest.fixture(scope="session")
def ottla_node():
    command = [shutil.which("npx"), "ottla", "start", *FLAGS]
    node = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
    try:
        ready = next((line for line in map(json.loads, node.stdout) if line.get("event") == "ready"), None)
        assert ready, "Ottla did not start"
        # Keep reading the log, because a full pipe would block the node.
        threading.Thread(target=lambda: sys.stderr.writelines(node.stdout), daemon=True).start()
        yield Ottla(ready)
    finally:
        # With --stop-with-parent, the node stops when its standard input is closed.
        node.stdin.close()
        node.wait()


@pytest.fixture
def ottla(ottla_node):
    ottla_node.control("reset")
    return ottla_node

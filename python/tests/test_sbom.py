import json
from importlib.metadata import distribution


def test_the_sbom_lists_only_the_packages_that_the_wheel_has():
    sbom = json.loads(distribution("ottla").read_text("sboms/ottla.cdx.json"))
    names = {one["name"] for one in sbom["components"]}

    assert {"@bufbuild/protobuf", "preact"} <= names
    assert "fs-native-extensions" not in names
    assert sbom["dependencies"][0]["dependsOn"] == [one["bom-ref"] for one in sbom["components"]]


def test_the_sbom_has_a_serial_number_and_no_optional_packages():
    sbom = json.loads(distribution("ottla").read_text("sboms/ottla.cdx.json"))

    assert sbom["serialNumber"].startswith("urn:uuid:")
    assert {one["scope"] for one in sbom["components"]} == {"required"}

"""Prints the module `ionosphere.types` for the OpenAPI document that its argument names. `tools/python types` runs it.

datamodel-code-generator does the work. This script only adapts the document to how the library takes requests.
"""

import json
import runpy
import subprocess
import sys
from pathlib import Path
from typing import Any

Schema = dict[str, Any]

# The package cannot be imported while its types are missing or out of date.
FIELDS = runpy.run_path(str(Path(__file__).parent.parent / "src/ionosphere/_fields.py"))

HEADER = '''"""Requests and answers. `tools/python types` generates this from sdk/openapi.json: do not edit it."""'''
GENERATOR_IMPORT = "from typing_extensions import NotRequired\n"
OWN_IMPORTS = """from ._compat import NotRequired
from ._fields import Contents, Duration, LocalPath, LocalPaths, Number, Values, Words
"""

# The new name of each of these requests, and its fields that methods take as arguments of their own.
OPTIONS = {
    "CopyRequest": ("ReplicaOptions", ["local", "remote"]),
    "ExecRequest": ("ExecOptions", ["command"]),
    "JobRequest": ("JobOptions", ["image", "command", "array"]),
    "LeaseRequest": ("LeaseOptions", ["image"]),
    "ServiceRequest": ("ServiceOptions", ["image"]),
}
# The name of a type for the query of each of these operations.
QUERIES = {"getCosts": "CostOptions", "getLeaseLogs": "LogOptions", "getMarket": "MarketOptions"}
# What the library does in another way than the server.
DESCRIPTIONS = {
    "attachments": "The contents of files, by the names that the manifest uses.",
    "directory": "The folder at which relative paths start; by default the current directory.",
    "files": "The contents of files, by their paths in the working directory.",
    "temporary": "Whether it is closed with the client, and at once if its workload does not start; by default true.",
    "wait_for_limit": "Whether the job waits while other jobs hold what it needs of the limit; by default true.",
}
# A field that is a count in this request, and a duration in others.
COUNTS = {("SnapshotRequest", "keep")}

GENERATOR_OPTIONS = [
    "--input-file-type=openapi",
    "--output-model-type=typing.TypedDict",
    "--target-python-version=3.10",
    "--formatters=builtin",
    "--enum-field-as-literal=all",
    "--no-use-closed-typed-dict",
    "--strict-nullable",
    # It would warn of each width of integers, such as `uint8`.
    "--disable-warnings",
    "--use-field-description",
    "--use-schema-description",
    "--use-single-line-docstring",
    "--use-title-as-name",
    f"--custom-file-header={HEADER}",
]


def python_type(name: str, field: Schema) -> str | None:
    """Returns the type of a request's field, if it takes more than the server does."""
    if name in FIELDS["NUMBER_FIELDS"]:
        return "Number"
    if name in FIELDS["ABSOLUTE_PATH_FIELDS"] | FIELDS["JOB_PATH_FIELDS"]:
        return "LocalPaths" if field["type"] == "array" else "LocalPath"
    if name in FIELDS["CONTENT_FIELDS"]:
        return "Contents"
    if name in FIELDS["DURATION_FIELDS"]:
        return "Duration"
    if name in FIELDS["VALUE_FIELDS"]:
        return "Values"
    if name in FIELDS["LIST_FIELDS"]:
        return "Words"
    return None


def widen(request_name: str, request: Schema) -> None:
    for name, field in request["properties"].items():
        if name in DESCRIPTIONS:
            field["description"] = DESCRIPTIONS[name]
        if (request_name, name) not in COUNTS and (wider := python_type(name, field)):
            annotation = f"{wider} | None" if "null" in field["type"] else wider
            # The generator takes an annotation of ours only in place of a simple type.
            field["type"] = "string"
            field["x-python-type"] = annotation
            field.pop("items", None)
            field.pop("additionalProperties", None)


def query_as_object(operation: Schema) -> Schema:
    fields = {}
    for parameter in operation["parameters"]:
        if parameter.get("in") == "query":
            fields[parameter["name"]] = {**parameter["schema"], "description": parameter["description"]}
    return {"type": "object", "properties": fields}


def name_variants(name: str, union: Schema) -> None:
    """The generator would number the variants, and a new one would change the names of the others."""
    for variant in union.get("oneOf", []):
        tags = [field["const"] for field in variant.get("properties", {}).values() if "const" in field]
        if tags:
            variant["title"] = name + tags[0].title().replace("_", "")


def adapt(document: Schema) -> None:
    schemas = document["components"]["schemas"]
    for name, schema in schemas.items():
        name_variants(name, schema)
        if name.endswith(("Request", "Input")):
            widen(name, schema)

    for request_name, (name, own_arguments) in OPTIONS.items():
        options = schemas[name] = schemas.pop(request_name)
        for argument in own_arguments:
            del options["properties"][argument]
        options["required"] = [field for field in options.get("required", []) if field not in own_arguments]

    for path in document.pop("paths").values():
        for operation in path.values():
            if name := QUERIES.get(operation["operationId"]):
                schemas[name] = query_as_object(operation)


def main() -> None:
    document = json.loads(Path(sys.argv[1]).read_text(encoding="utf-8"))
    adapt(document)
    generator = [sys.executable, "-m", "datamodel_code_generator", *GENERATOR_OPTIONS]
    module = subprocess.check_output(generator, input=json.dumps(document), encoding="utf-8")
    assert GENERATOR_IMPORT in module, "the generator has changed its imports"
    sys.stdout.buffer.write(module.replace(GENERATOR_IMPORT, OWN_IMPORTS).encode())


if __name__ == "__main__":
    main()

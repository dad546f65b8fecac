"""Versions and lifecycle rules. The arguments are the server's URL and a step, and $IONO is the program."""

import os
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

BUCKET = {"Bucket": "kept"}
NOTE = BUCKET | {"Key": "notes/a"}
# The records of so many objects with 8 KB of metadata do not fit one commit.
HEAVY_OBJECTS = 500

s3 = boto3.client("s3", endpoint_url=sys.argv[1], config=Config(max_pool_connections=50))


def storage(line: str) -> bytes:
    return subprocess.check_output([os.environ["IONO"], "storage", *line.split()])


def error(call: Callable[..., object], **arguments: object) -> str | None:
    try:
        call(**arguments)
    except ClientError as failure:
        return failure.response["Error"]["Code"]
    return None


def listed(prefix: str, kind: str = "Versions") -> list[dict]:
    pages = s3.get_paginator("list_object_versions").paginate(**BUCKET, Prefix=prefix, MaxKeys=300)
    return [{"Key": item["Key"], "VersionId": item["VersionId"]} for page in pages for item in page.get(kind, [])]


def contents(prefix: str) -> list[bytes]:
    return [s3.get_object(**BUCKET, **version)["Body"].read() for version in listed(prefix)]


def set_rules(actions_by_prefix: dict[str, dict]) -> None:
    rules = [{"ID": key, "Status": "Enabled", "Prefix": key, **actions} for key, actions in actions_by_prefix.items()]
    s3.put_bucket_lifecycle_configuration(**BUCKET, LifecycleConfiguration={"Rules": rules})


def commands_and_clients_share_versions() -> None:
    Path("notes").mkdir()
    Path("notes/a").write_text("first")
    storage("put notes kept/notes")
    s3.put_bucket_versioning(**BUCKET, VersioningConfiguration={"Status": "Enabled"})
    second = s3.put_object(**NOTE, Body=b"second")["VersionId"]
    Path("notes/a").write_text("third")
    storage("put notes kept/notes")
    storage("sync notes kept/notes")
    storage("rm kept/notes/a")
    s3.put_object_tagging(**NOTE, VersionId=second, Tagging={"TagSet": [{"Key": "good", "Value": "yes"}]})
    assert contents("notes/") == [b"third", b"second", b"first"]

    [marker] = listed("notes/", "DeleteMarkers")
    assert error(s3.get_object, **NOTE) == "NoSuchKey"
    assert error(s3.get_object, **BUCKET, **marker) == "MethodNotAllowed"
    assert error(s3.delete_bucket, **BUCKET) == "BucketNotEmpty"
    assert s3.delete_object(**BUCKET, **marker)["DeleteMarker"]
    assert error(s3.get_object, **BUCKET, **marker) == "NoSuchVersion"
    assert storage("get kept/notes/a -") == b"third"
    s3.copy_object(**NOTE, CopySource=NOTE | {"VersionId": second})
    assert s3.get_object(**NOTE)["TagCount"] == 1


def large_batches_take_several_commits() -> None:
    def put(number: int) -> None:
        s3.put_object(**BUCKET, Key=f"heavy/{number}", Metadata={"padding": "x" * 8000})
        Path(f"heavy/{number}").write_text(str(number))

    Path("heavy").mkdir()
    with ThreadPoolExecutor(50) as pool:
        list(pool.map(put, range(HEAVY_OBJECTS)))
    storage("put heavy kept/heavy")
    assert contents("heavy/0") + contents("heavy/99") == [b"0", b"", b"99", b""]
    deleted = s3.delete_objects(**BUCKET, Delete={"Objects": listed("heavy/")})["Deleted"]
    assert len(deleted) == 2 * HEAVY_OBJECTS
    assert not listed("heavy/")


def a_put_sends_again_what_has_expired() -> None:
    storage("put notes kept/logs")
    set_rules({"logs/": {"Expiration": {"Date": "2020-01-01"}}})
    storage("put notes kept/logs")
    assert contents("logs/") == [b"third", b"third"]
    assert storage("get kept/logs/a -") == b"third"


def write() -> None:
    commands_and_clients_share_versions()
    large_batches_take_several_commits()
    a_put_sends_again_what_has_expired()
    set_rules(
        {
            "notes/": {"NoncurrentVersionExpiration": {"NoncurrentDays": 10, "NewerNoncurrentVersions": 1}},
            "logs/": {"Expiration": {"Days": 3}, "NoncurrentVersionExpiration": {"NoncurrentDays": 20}},
            "parts/": {"AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 5}},
        }
    )
    assert 'rule-id="logs%2F"' in s3.put_object(**BUCKET, Key="logs/b", Body=b"log")["Expiration"]
    for key in "parts/a", "other":
        s3.create_multipart_upload(**BUCKET, Key=key)


def read() -> None:
    assert contents("") == [b"second", b"third"]
    assert not listed("", "DeleteMarkers")
    assert [upload["Key"] for upload in s3.list_multipart_uploads(**BUCKET)["Uploads"]] == ["other"]


{"write": write, "read": read}[sys.argv[2]]()

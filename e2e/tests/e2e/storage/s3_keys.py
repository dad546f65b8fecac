"""Limited keys against a server with HTTPS. The argument is a free port, and $IONO is the program."""

import json
import os
import ssl
import subprocess
import sys
from collections.abc import Callable
from http.client import HTTPSConnection
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import boto3
from botocore.auth import S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.client import BaseClient
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

STORAGE = [os.environ["IONO"], "storage", "--json"]
PUBLIC_URL = f"https://127.0.0.1:{sys.argv[1]}"
CONFIG = Config(retries={"total_max_attempts": 1}, signature_version="s3v4")
SEATS = 512
BUCKET = {"Bucket": "backup"}
MAKE_CERTIFICATE = (
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test"
    " -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out certificate.pem"
)


def storage(line):
    return json.loads(subprocess.check_output([*STORAGE, *line.split()]))


def client(key, url=PUBLIC_URL):
    secrets = {"aws_access_key_id": key["access_key"], "aws_secret_access_key": key["secret_key"]}
    return boto3.client("s3", "us-east-1", endpoint_url=url, verify="certificate.pem", config=CONFIG, **secrets)


def new_key(permission):
    return client(storage(f"key add {permission} backup/web --permission {permission}"))


def error(call, **arguments):
    try:
        call(**(BUCKET | arguments))
    except ClientError as failure:
        return failure.response["Error"]["Code"]
    return None


def status(url, method="GET", **headers):
    request = Request(url, headers={name.replace("_", "-"): value for name, value in headers.items()}, method=method)
    try:
        return urlopen(request, context=ssl.create_default_context(cafile="certificate.pem")).status
    except HTTPError as failure:
        return failure.status


def upload_in_parts(s3, key):
    upload = BUCKET | {"Key": key, "UploadId": s3.create_multipart_upload(**BUCKET, Key=key)["UploadId"]}
    part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"parts")["ETag"]}
    return error(s3.complete_multipart_upload, **upload, MultipartUpload={"Parts": [part]})


def appending():
    s3 = new_key("append")
    etag = s3.put_object(**BUCKET, Key="web/a", Body=b"first")["ETag"]
    assert upload_in_parts(s3, "web/b") is None
    assert upload_in_parts(s3, "web/a") == "PreconditionFailed"
    assert error(s3.put_object, Key="web/a", Body=b"second") == "PreconditionFailed"
    assert error(s3.put_object, Key="web/a", Body=b"second", IfNoneMatch='"other"') == "PreconditionFailed"
    assert error(s3.put_object, Key="web/a", Body=b"second", IfMatch=etag) == "AccessDenied"
    assert error(s3.copy_object, Key="web/a", CopySource="backup/web/b") == "AccessDenied"
    for call in s3.get_object, s3.delete_object, s3.delete_object_tagging:
        assert error(call, Key="web/a") == "AccessDenied"
    assert error(s3.head_object, Key="web/a") == "403"
    assert error(s3.delete_objects, Delete={"Objects": [{"Key": "web/a"}]}) == "AccessDenied"
    for call in s3.list_objects_v2, s3.list_object_versions:
        assert error(call, Prefix="web/") == "AccessDenied"


def reading():
    s3 = new_key("read")
    assert s3.get_object(**BUCKET, Key="web/a")["Body"].read() == b"first"
    assert s3.list_objects_v2(**BUCKET, Prefix="web/")["KeyCount"] == 2
    assert [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]] == ["backup"]
    for call in s3.list_objects, s3.list_objects_v2, s3.list_object_versions:
        assert error(call, Prefix="web") == "AccessDenied"
    assert error(s3.get_object, Key="website") == "AccessDenied"
    assert error(s3.put_object, Key="web/c") == "AccessDenied"


def writing():
    s3 = new_key("write")
    s3.copy_object(**BUCKET, Key="web/b", CopySource="backup/web/a")
    s3.delete_object(**BUCKET, Key="web/a")
    upload = {"Key": "web/c", "UploadId": s3.create_multipart_upload(**BUCKET, Key="web/c")["UploadId"]}
    assert error(s3.upload_part_copy, **upload, PartNumber=1, CopySource="backup/website") == "AccessDenied"
    assert error(s3.copy_object, Key="web/c", CopySource="backup/website") == "AccessDenied"
    assert error(s3.delete_objects, Delete={"Objects": [{"Key": "web/b"}, {"Key": "website"}]}) == "AccessDenied"
    assert error(s3.put_object, Key="web/c", Metadata={"iono-attributes": "104755 0 0 0 0"}) == "AccessDenied"
    assert error(s3.list_multipart_uploads) == "AccessDenied"
    assert error(s3.delete_bucket_cors) == "AccessDenied"

    link = s3.generate_presigned_url("put_object", BUCKET | {"Key": "web/c"})
    assert status(link, "PUT", x_amz_copy_source="backup/web/b") == 403
    assert status(link, "PUT", content_type="text/plain") == 200
    storage("key revoke write")
    new_key("write")
    assert status(link, "PUT", content_type="text/plain") == 403
    for call in s3.get_object, s3.put_object, s3.delete_object, s3.create_multipart_upload:
        assert error(call, Key="web/b") == "InvalidAccessKeyId"
    assert error(s3.list_objects_v2, Prefix="web/") == "InvalidAccessKeyId"


def hold_back_body(key: dict[str, str], method: str, path: str, body: bytes) -> Callable[[], bytes]:
    """Begins a request, and returns a function that sends its body and returns that of the answer."""
    request = AWSRequest(method, PUBLIC_URL + path)
    S3SigV4QueryAuth(Credentials(key["access_key"], key["secret_key"]), "s3", "us-east-1").add_auth(request)
    context = ssl.create_default_context(cafile="certificate.pem")
    connection = HTTPSConnection(PUBLIC_URL.removeprefix("https://"), context=context)
    headers = {"Content-Length": str(len(body)), "Expect": "100-continue"}
    connection.request(method, request.url.removeprefix(PUBLIC_URL), headers=headers)
    # The server asks for the body only after it has accepted the key.
    assert connection.sock.recv(1024).startswith(b"HTTP/1.1 100 "), path

    def finish() -> bytes:
        connection.send(body)
        return connection.getresponse().read()

    return finish


def a_revocation_ends_begun_writes(owner: BaseClient) -> None:
    key = storage("key add slow backup/web --permission write")
    kept = BUCKET | {"Key": "web/kept"}
    owner.put_object(**kept, Body=b"kept")
    upload_id = owner.create_multipart_upload(**kept)["UploadId"]
    etag = owner.upload_part(**kept, UploadId=upload_id, PartNumber=1, Body=b"part")["ETag"]
    part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
    upload = f"/backup/web/kept?uploadId={upload_id}"
    requests = [
        ("PUT", "/backup/web/kept", "late"),
        ("PUT", f"{upload}&partNumber=2", "late"),
        ("POST", upload, f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>"),
        ("PUT", "/backup/web/kept?tagging", "<Tagging><TagSet></TagSet></Tagging>"),
        ("POST", "/backup?delete", "<Delete><Object><Key>web/kept</Key></Object></Delete>"),
    ]
    begun = {path: hold_back_body(key, method, path, body.encode()) for method, path, body in requests}
    storage("key revoke slow")
    answers = {path: finish() for path, finish in begun.items()}
    assert all(b"InvalidAccessKeyId" in answer for answer in answers.values()), answers
    assert owner.get_object(**kept)["Body"].read() == b"kept"


def no_key_destroys_a_version(owner: BaseClient) -> None:
    writer = client(storage("key show write"))
    appender = client(storage("key show append"))
    owner.put_bucket_versioning(**BUCKET, VersioningConfiguration={"Status": "Enabled"})
    assert error(appender.put_object, Key="web/b") == "PreconditionFailed"
    assert writer.delete_object(**BUCKET, Key="web/b")["DeleteMarker"]

    version = {"Key": "web/b", "VersionId": "null"}
    suspension = {"VersioningConfiguration": {"Status": "Suspended"}}
    rules = {"Rules": [{"Status": "Enabled", "Prefix": "web/", "Expiration": {"Days": 1}}]}
    for s3 in writer, appender:
        assert error(s3.delete_object, **version) == "AccessDenied"
        assert error(s3.delete_objects, Delete={"Objects": [version]}) == "AccessDenied"
        assert error(s3.put_object_tagging, **version, Tagging={"TagSet": []}) == "AccessDenied"
        assert error(s3.put_bucket_versioning, **suspension) == "AccessDenied"
        assert error(s3.put_bucket_lifecycle_configuration, LifecycleConfiguration=rules) == "AccessDenied"
    assert error(appender.get_object, **version) == "AccessDenied"

    tag = {"Key": "temporary", "Value": "yes"}
    tagging = {"Key": "web/c", "Tagging": {"TagSet": [tag]}}
    assert error(writer.put_object_tagging, **tagging) is None
    by_tag = {"Status": "Enabled", "Filter": {"Tag": tag}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}
    owner.put_bucket_lifecycle_configuration(**BUCKET, LifecycleConfiguration={"Rules": [by_tag]})
    assert error(writer.put_object_tagging, **tagging) == "AccessDenied"

    owner.put_bucket_versioning(**BUCKET, **suspension)
    appender.put_object(**BUCKET, Key="web/b", Body=b"appended")
    assert writer.get_object(**BUCKET, **version)["Body"].read() == b"first"


def strangers_make_room() -> None:
    link = client(storage("key show read")).generate_presigned_url("get_object", BUCKET | {"Key": "web/b"})
    context = ssl.create_default_context(cafile="certificate.pem")

    def connect() -> HTTPSConnection:
        # After a minute, the server would close the idle connections anyway.
        connection = HTTPSConnection(PUBLIC_URL.removeprefix("https://"), context=context, timeout=45)
        connection.connect()
        return connection

    def read(connection: HTTPSConnection) -> bytes:
        connection.request("GET", link.removeprefix(PUBLIC_URL))
        return connection.getresponse().read()

    oldest = connect()
    strangers = []
    while len(strangers) < SEATS + 50:
        assert read(oldest) == b"appended"
        strangers += [connect() for _ in range(50)]
    assert read(oldest) == read(connect()) == b"appended"


def check(settings):
    owner = client(settings, settings["url"])
    for bucket in "backup", "other":
        owner.create_bucket(Bucket=bucket)
    owner.put_object(**BUCKET, Key="website", Body=b"secret")
    assert error(client(settings).get_object, Key="website") == "InvalidAccessKeyId"
    assert status(f"{PUBLIC_URL}/backup/website") == 403
    assert status(f"{PUBLIC_URL}/v1/index", authorization=f"Bearer {settings['token']}") in (400, 403)
    appending()
    reading()
    writing()
    a_revocation_ends_begun_writes(owner)
    no_key_destroys_a_version(owner)
    strangers_make_room()


subprocess.run(MAKE_CERTIFICATE.split(), check=True)
options = f"--port 0 --listen 127.0.0.1:{sys.argv[1]} --certificate certificate.pem --certificate-key key.pem"
with subprocess.Popen([*STORAGE, "serve", *options.split()], stdout=subprocess.PIPE) as server:
    try:
        check(json.loads(server.stdout.readline()))
    finally:
        server.terminate()

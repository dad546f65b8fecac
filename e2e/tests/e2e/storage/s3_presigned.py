"""Presigned URLs with their x-amz- headers in the query, as AWS's SDK for JavaScript makes them.

The argument is the server's URL, and $IONO is the program.
"""

import base64
import hashlib
import json
import os
import re
import subprocess
import sys
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import boto3
from botocore.auth import S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

URL = sys.argv[1]
OWNER = boto3.Session().get_credentials()
# The SDK adds this to each upload. It is the checksum of no bytes.
OWN_CHECKSUM = {"x-amz-checksum-crc32": "AAAAAA==", "x-amz-sdk-checksum-algorithm": "CRC32"}
DESCRIPTION = {"x-amz-meta-owner": "ann & bo+cy", "x-amz-tagging": "kind=photo"}

s3 = boto3.client("s3", endpoint_url=URL)


def presign(method, key, query, credentials=OWNER):
    request = AWSRequest(method, f"{URL}/uploads/{key}", params={"X-Amz-Content-Sha256": "UNSIGNED-PAYLOAD"} | query)
    S3SigV4QueryAuth(credentials, "s3", "us-east-1").add_auth(request)
    return request.url


def send(method, url, body=None):
    """Returns the answer's body, or the code of its error."""
    request = Request(url, body, method=method)
    try:
        return urlopen(request).read().decode()
    except HTTPError as failure:
        return re.search("<Code>(.*)</Code>", failure.read().decode())[1]


def put(key, query, body=b"", credentials=OWNER):
    return send("PUT", presign("PUT", key, query, credentials), body)


def assert_described(key):
    stored = s3.get_object(Bucket="uploads", Key=key)
    assert stored["Body"].read() == b"content", key
    assert stored["Metadata"] == {"owner": "ann & bo+cy"}, stored
    assert s3.get_object_tagging(Bucket="uploads", Key=key)["TagSet"] == [{"Key": "kind", "Value": "photo"}]


def whole_objects():
    assert put("whole", DESCRIPTION | OWN_CHECKSUM, b"content") == ""
    assert_described("whole")
    put("copy", {"x-amz-copy-source": "uploads/whole"})
    assert_described("copy")

    pinned = {"x-amz-checksum-sha256": base64.b64encode(hashlib.sha256(b"content").digest()).decode()}
    assert put("pinned", pinned, b"another") == "BadDigest"
    assert put("pinned", pinned, b"content") == ""
    assert put("locked", {"x-amz-object-lock-mode": "COMPLIANCE"}) == "NotImplemented"


def parts():
    created = send("POST", presign("POST", "parts", DESCRIPTION | {"uploads": ""}))
    upload_id = re.search("<UploadId>(.*)</UploadId>", created)[1]
    assert put("parts", OWN_CHECKSUM | {"uploadId": upload_id, "partNumber": "1"}, b"content") == ""
    listed = {"Parts": [{"PartNumber": 1, "ETag": hashlib.md5(b"content").hexdigest()}]}
    s3.complete_multipart_upload(Bucket="uploads", Key="parts", UploadId=upload_id, MultipartUpload=listed)
    assert_described("parts")


def a_url_gives_no_more_than_was_signed_and_allowed():
    of_version_2 = s3.generate_presigned_url("put_object", {"Bucket": "uploads", "Key": "stolen"})
    for url in presign("PUT", "stolen", {}), of_version_2:
        assert send("PUT", f"{url}&x-amz-copy-source=uploads/whole") == "SignatureDoesNotMatch", url

    add_key = "storage --json key add web uploads/web --permission write"
    key = json.loads(subprocess.check_output([os.environ["IONO"], *add_key.split()]))
    limited = Credentials(key["access_key"], key["secret_key"])
    assert put("web/a", DESCRIPTION, credentials=limited) == ""
    for query in {"x-amz-meta-iono-attributes": "104755 0 0 0 0"}, {"x-amz-copy-source": "uploads/whole"}:
        assert put("web/a", query, credentials=limited) == "AccessDenied", query


s3.create_bucket(Bucket="uploads")
whole_objects()
parts()
a_url_gives_no_more_than_was_signed_and_allowed()

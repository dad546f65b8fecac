"""boto3 against two servers of one vault. The arguments are a step and the servers' URLs."""

import base64
import random
import sys
import zlib
from concurrent.futures import ThreadPoolExecutor
from io import BytesIO
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

CONFIG = Config(retries={"total_max_attempts": 1}, max_pool_connections=32)
one, two = (boto3.client("s3", endpoint_url=url, config=CONFIG) for url in sys.argv[2:])
LARGE = random.Random(1).randbytes(18 << 20)
BUCKET = {"Bucket": "boto"}


def error(call, **arguments):
    try:
        call(**(BUCKET | arguments))
    except ClientError as failure:
        return failure.response["Error"]["Code"]
    return None


def read(key, **arguments):
    return two.get_object(**BUCKET, Key=key, **arguments)["Body"].read()


def keys(**arguments):
    pages = two.get_paginator("list_objects_v2").paginate(**BUCKET, MaxKeys=2, **arguments)
    return sorted(filter(None, pages.search("[Contents[].Key, CommonPrefixes[].Prefix][]")))


def crc32(data):
    return base64.b64encode(zlib.crc32(data).to_bytes(4, "big")).decode()


def use_trailer(context, **_):
    """boto3 does that by itself only over TLS."""
    context["checksum"]["request_algorithm"]["in"] = "trailer"


def objects():
    one.create_bucket(**BUCKET)
    one.upload_fileobj(BytesIO(LARGE), "boto", "large")
    assert read("large") == LARGE
    assert read("large", Range="bytes=8388600-8388620") == LARGE[8388600:8388621]
    assert read("large", PartNumber=3) == LARGE[16 << 20 :]
    one.copy_object(**BUCKET, Key="copy", CopySource="boto/large")
    one.delete_object(**BUCKET, Key="large")
    assert error(two.get_object, Key="large") == "NoSuchKey"

    names = ["k/" + name for name in ["../up", "a//b", "a/c", "ü 🙂+%41&<", "\x01", "x" * 1022]]
    for name in names:
        one.put_object(**BUCKET, Key=name, Body=b"")
        assert read(name) == b""
    assert keys(Prefix="k/") == sorted(names)
    assert keys(Prefix="k/", Delimiter="/") == sorted(["k/../", "k/a/", *names[3:]])
    assert error(one.put_object, Key="x" * 1025) == "KeyTooLongError"
    assert error(one.put_object, Bucket="missing", Key="x") == "NoSuchBucket"
    assert error(one.delete_bucket) == "BucketNotEmpty"
    stranger = boto3.client("s3", endpoint_url=sys.argv[2], aws_access_key_id="A", aws_secret_access_key="B")
    assert error(stranger.get_object, Key="copy") in ("InvalidAccessKeyId", "NotSignedUp")


def checksums():
    assert error(one.put_object, Key="bad", Body=b"a", ChecksumCRC32=crc32(b"b")) == "BadDigest"
    assert error(one.put_object, Key="bad", Body=b"a", ContentMD5="A" * 22 + "==") == "BadDigest"
    chunked = boto3.client("s3", endpoint_url=sys.argv[2], config=CONFIG)
    chunked.meta.events.register("before-call.s3.PutObject", use_trailer)
    chunked.put_object(**BUCKET, Key="chunked", Body=LARGE)
    head = two.head_object(**BUCKET, Key="chunked", ChecksumMode="ENABLED")
    assert head["ChecksumCRC32"] == crc32(LARGE) and "ContentEncoding" not in head

    def damage(request, **_):
        request.body = request.body.read().replace(b"good", b"evil")

    chunked.meta.events.register("before-send.s3.PutObject", damage)
    assert error(chunked.put_object, Key="bad", Body=b"good") is not None
    assert error(two.head_object, Key="bad") == "404"


def races():
    def create(number):
        return error([one, two][number % 2].put_object, Key="lock", Body=b"%d" % number, IfNoneMatch="*")

    def add(number):
        client = [one, two][number % 2]
        while True:
            old = client.get_object(**BUCKET, Key="count")
            failure = error(client.put_object, Key="count", Body=old["Body"].read() + b"x", IfMatch=old["ETag"])
            if failure != "PreconditionFailed":
                return failure

    one.put_object(**BUCKET, Key="count")
    with ThreadPoolExecutor(8) as pool:
        outcomes = list(pool.map(create, range(8)))
        assert outcomes.count("PreconditionFailed") == 7 and read("lock") == b"%d" % outcomes.index(None)
        assert not any(pool.map(add, range(8))) and read("count") == b"x" * 8


def tags():
    def tags_of(key):
        return {tag["Key"]: tag["Value"] for tag in two.get_object_tagging(**BUCKET, Key=key)["TagSet"]}

    one.put_object(**BUCKET, Key="tagged", Body=b"a", Tagging="year=2026&draft", Metadata={"note": "kept"})
    one.copy_object(**BUCKET, Key="same", CopySource="boto/tagged", MetadataDirective="REPLACE")
    one.copy_object(**BUCKET, Key="other", CopySource="boto/tagged", TaggingDirective="REPLACE", Tagging="a=b")
    one.put_object_tagging(**BUCKET, Key="tagged", Tagging={"TagSet": [{"Key": "día", "Value": "a&b <c>"}]})
    assert tags_of("same") == {"year": "2026", "draft": ""}
    assert tags_of("other") == {"a": "b"}
    assert tags_of("tagged") == {"día": "a&b <c>"}
    answer = two.get_object(**BUCKET, Key="tagged")
    assert answer["TagCount"] == 1
    assert answer["Metadata"] == {"note": "kept"}
    one.delete_object_tagging(**BUCKET, Key="tagged")
    assert tags_of("tagged") == {}
    assert error(one.delete_object_tagging, Key="missing") == "NoSuchKey"


def attributes():
    asked = {"ObjectAttributes": ["ETag", "ObjectSize", "ObjectParts"], "PartNumberMarker": 1, "MaxParts": 1}
    found = two.get_object_attributes(**BUCKET, Key="copy", **asked)
    assert found["ETag"] == two.head_object(**BUCKET, Key="copy")["ETag"].strip('"')
    assert found["ObjectSize"] == len(LARGE)
    assert found["ObjectParts"]["Parts"] == [{"PartNumber": 2, "Size": 8 << 20}]
    assert found["ObjectParts"]["TotalPartsCount"] == 3

    acl = two.get_object_acl(**BUCKET, Key="copy")
    assert [grant["Permission"] for grant in acl["Grants"]] == ["FULL_CONTROL"]
    one.put_bucket_acl(**BUCKET, AccessControlPolicy={"Grants": acl["Grants"], "Owner": acl["Owner"]})
    assert error(one.put_object_acl, Key="copy", ACL="public-read") == "NotImplemented"


def cors():
    page = "https://app.example.org"
    signer = boto3.client("s3", endpoint_url=sys.argv[3], config=Config(signature_version="s3v4"))
    link = signer.generate_presigned_url("put_object", BUCKET | {"Key": "avatar"})

    def send(method, origin, body=None):
        headers = {"Origin": origin, "Access-Control-Request-Method": "PUT", "Content-Type": "image/png"}
        try:
            answer = urlopen(Request(link, body, headers, method=method))
        except HTTPError as failure:
            answer = failure
        return answer.status, answer.headers["access-control-allow-origin"]

    assert send("OPTIONS", page) == (403, None)
    rules = [{"AllowedOrigins": [page], "AllowedMethods": ["PUT"], "ExposeHeaders": ["ETag"]}]
    one.put_bucket_cors(**BUCKET, CORSConfiguration={"CORSRules": rules})
    one.put_bucket_tagging(**BUCKET, Tagging={"TagSet": [{"Key": "team", "Value": "web"}]})
    assert send("OPTIONS", page) == (200, page)
    assert send("OPTIONS", "https://other.example.org") == (403, None)
    assert send("PUT", page, b"png") == (200, page)
    assert two.get_bucket_cors(**BUCKET)["CORSRules"] == rules
    one.delete_bucket_cors(**BUCKET)
    assert error(two.get_bucket_cors) == "NoSuchCORSConfiguration"
    assert len(two.get_bucket_tagging(**BUCKET)["TagSet"]) == 1


def before_restart():
    objects()
    tags()
    attributes()
    cors()
    checksums()
    races()
    upload = one.create_multipart_upload(**BUCKET, Key="resumed", ChecksumAlgorithm="CRC32", ChecksumType="FULL_OBJECT")
    one.upload_part(**BUCKET, Key="resumed", UploadId=upload["UploadId"], PartNumber=1, Body=LARGE[: 5 << 20])


def after_restart():
    (upload,) = one.list_multipart_uploads(**BUCKET)["Uploads"]
    upload = BUCKET | {"Key": upload["Key"], "UploadId": upload["UploadId"]}
    one.upload_part_copy(**upload, PartNumber=2, CopySource="boto/copy", CopySourceRange="bytes=5242880-5242889")
    parts = [{"PartNumber": part["PartNumber"], "ETag": part["ETag"]} for part in one.list_parts(**upload)["Parts"]]
    whole = LARGE[:5242890]
    one.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts}, ChecksumCRC32=crc32(whole))
    assert read("resumed") == whole and read("copy") == LARGE


def without_holders():
    assert error(one.put_object, Key="late", Body=b"x") == "ServiceUnavailable"
    assert read("count") == b"x" * 8


globals()[sys.argv[1]]()

"""A page of another origin uploads by a presigned URL. The arguments are the server's URL and a free port."""

import json
import subprocess
import sys
from pathlib import Path

import boto3
from botocore.config import Config

BROWSER = Path(__file__).parents[4] / "portal/test/upload.mjs"
AVATAR = {"Bucket": "uploads", "Key": "avatar.png"}

url, port = sys.argv[1:]
s3 = boto3.client("s3", endpoint_url=url, config=Config(signature_version="s3v4"))
s3.create_bucket(Bucket="uploads")
rule = {
    "AllowedOrigins": [f"http://localhost:{port}"],
    "AllowedMethods": ["PUT"],
    "AllowedHeaders": ["*"],
    "ExposeHeaders": ["ETag"],
}
s3.put_bucket_cors(Bucket="uploads", CORSConfiguration={"CORSRules": [rule]})

link = s3.generate_presigned_url("put_object", AVATAR)
seen = json.loads(subprocess.check_output(["node", BROWSER, port, link]))
stored = s3.get_object(**AVATAR)
assert seen == {"localhost": {"status": 200, "etag": stored["ETag"]}, "127.0.0.1": {"error": "TypeError"}}, seen
assert stored["Body"].read() == b"localhost"
assert stored["ContentType"] == "image/png"

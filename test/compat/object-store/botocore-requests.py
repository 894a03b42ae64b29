"""Prints the URL and the signature of botocore's first request to S3 and to STS for each case. Sends nothing."""

import json
import os
import sys

import botocore.loaders
import botocore.session

loader = botocore.loaders.create_loader()


class Recorded(BaseException):
    """Ends a call before its request is sent. botocore does not catch or retry a BaseException."""


def record(request, **_):
    raise Recorded(request.url, request.headers["Authorization"].decode())


def first_request(service, call):
    try:
        session = botocore.session.Session()
        session.register_component("data_loader", loader)
        session.register("before-send", record)
        call(session.create_client(service, aws_access_key_id="id", aws_secret_access_key="secret"))
    except Recorded as recorded:
        return recorded.args
    except Exception:
        return None


for case in json.load(sys.stdin):
    os.environ.clear()
    os.environ.update(case["variables"])
    s3 = first_request("s3", lambda client: client.get_object(Bucket=case["bucket"], Key="k"))
    print(json.dumps([s3, first_request("sts", lambda client: client.get_caller_identity())]))

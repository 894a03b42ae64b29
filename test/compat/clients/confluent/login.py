"""Turns a login of security/login.ts into settings of librdkafka."""

import time


def settings_of(login):
    settings = {
        "bootstrap.servers": login["bootstrap"],
        "broker.address.family": "v4",
        "security.protocol": "SASL_SSL" if "mechanism" in login else "SSL",
        "ssl.ca.location": login["ca"],
    }
    if "certificate" in login:
        settings["ssl.certificate.location"] = login["certificate"] + ".crt"
        settings["ssl.key.location"] = login["certificate"] + ".key"
    if "mechanism" in login:
        settings["sasl.mechanism"] = login["mechanism"]
    if "token" in login:
        settings["oauth_cb"] = lambda _: (login["token"], time.time() + 3600)
    if "user" in login:
        settings["sasl.username"] = login["user"]
        settings["sasl.password"] = login["password"]
    return settings

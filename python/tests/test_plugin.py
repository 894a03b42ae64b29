import pytest

pytest_plugins = ["pytester"]

brokers = set()


@pytest.mark.parametrize("turn", range(3))
def test_the_tests_of_a_worker_share_a_broker_that_is_reset(ottla, ottla_session, turn):
    brokers.add(ottla.bootstrap_servers)
    assert brokers == {ottla_session.bootstrap_servers}
    assert ottla.produce("orders", "ink")[0].offset == 0


def test_a_session_with_options_and_a_failure(pytester, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(temporary := pytester.mkdir("temporary")))
    pytester.makeconftest("""
        import pytest

        @pytest.fixture(scope="session")
        def ottla_options():
            return {"topics": ["orders"]}
    """)
    pytester.makepyfile("""
        import os
        import pytest
        from confluent_kafka import Producer

        def test_nothing_has_started():
            assert os.listdir(os.environ["TMPDIR"]) == []

        @pytest.mark.ottla(registry=True)
        def test_a_marker_adds_options(ottla):
            assert ottla.registry_url and ottla.records("orders") == []

        def test_fails(ottla):
            assert len(os.listdir(os.environ["TMPDIR"])) == 1
            assert ottla.registry_url is None and ottla.records("orders") == []
            ottla.fault(api="Produce", error="MESSAGE_TOO_LARGE")
            producer = Producer({"bootstrap.servers": ottla.bootstrap_servers})
            producer.produce("orders", "ink")
            producer.flush()
            ottla.records("orders", count=1, timeout=0.01)

        def test_fails_without_its_broker(ottla):
            ottla.close()
            ottla.reset()
    """)
    result = pytester.runpytest_subprocess("-W", "error", "--strict-markers", "-p", "no:xdist", "--assert=plain")

    result.assert_outcomes(passed=2, failed=2)
    result.stdout.fnmatch_lines(["*OttlaTimeoutError*", "*- End of Ottla's trace -*", "*Produce*MESSAGE_TOO_LARGE*"])
    result.stdout.fnmatch_lines(["*reset: the broker's process has ended with status 0"])
    assert list(temporary.iterdir()) == []

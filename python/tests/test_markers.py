import pytest

from ottla import OttlaError, Record

pytestmark = pytest.mark.ottla(registry=True, clock="real", topics={"orders": 2}, options={"num.partitions": 3})


@pytest.mark.ottla(topics=["orders", "payments"], options={"log.retention.hours": 1000})
class TestMarkers:
    @pytest.mark.ottla(clock="virtual", options={"log.retention.hours": 1})
    def test_all_markers_apply_and_the_closest_wins(self, ottla):
        assert ottla.registry_url
        assert ottla.records("payments") == []
        assert ottla.produce("payments", Record("cash", partition=2))[0].partition == 2
        with pytest.raises(OttlaError, match="partition"):
            ottla.produce("orders", Record("ink", partition=2))

        ottla.advance("2h")
        assert ottla.records("payments") == []

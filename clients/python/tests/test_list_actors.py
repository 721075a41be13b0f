"""Reads the stored actors of a class, with a real node."""

import asyncio
from collections.abc import Iterator

import pytest
from nodes import Node, connect, connect_async, raises
from recording_proxy import recording_proxy
from shop import OldTill, Show, Till

import hedgerow
from hedgerow._actors.declaration import declaration_of
from hedgerow._actors.listing import async_listed_actors, listed_actors
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb


@pytest.fixture
def cluster(own_node: Node) -> Iterator[hedgerow.Cluster]:
    with connect(own_node.url) as cluster:
        yield cluster


def test_a_list_has_the_ids_and_migrated_states_in_order_and_names_a_misfit(
    own_node: Node, cluster: hedgerow.Cluster
) -> None:
    async def read() -> tuple[list[hedgerow.ListedActor[Till]], list[Till | None]]:
        async with connect_async(own_node.url) as other:
            return [each async for each in other.list_actors(Till)], [
                await other.actor(Till, id).find_state() for id in "bc"
            ]

    assert list(cluster.list_actors(Till)) == []
    for id, state in ("tills/z", '{"revenue":2}'), ("a", '{"__hedgerow_version":2,"takings":1}'), ("c", "{}"):
        cluster.put(f"tills/{id}", state)
    cluster.put("tills/b", '{"revenue":0}')
    cluster.put("tills/", "{}")
    cluster.delete("tills/c")
    expected = [("a", Till(takings=1)), ("b", Till()), ("tills/z", Till(takings=2))]
    assert [(each.id, each.state) for each in cluster.list_actors(Till)] == expected
    assert [cluster.actor(Till, id).find_state() for id in "bcd"] == [Till(), None, None]
    assert asyncio.run(read()) == (expected, [Till(), None])

    with raises("no_handler", '"tills/a" has version 2'):
        list(cluster.list_actors(OldTill))
    cluster.put("tills/b", '{"revenue":"much"}')
    listed = cluster.list_actors(Till)
    assert [next(listed).id, next(listed).id] == ["a", "tills/z"]
    with raises("handler_failed", "'tills/b' cannot be read"):
        next(listed)
    with pytest.raises(TypeError, match="dict is no actor"):
        cluster.list_actors(dict)


def test_a_list_names_twenty_unreadable_states_after_all_others_or_logs_them_if_it_ends_early(
    caplog: pytest.LogCaptureFixture,
) -> None:
    stored = [(f"{number:02}", "no JSON") for number in range(50)] + [("y", "{}"), ("z", "{}")]
    page = pb.ListResponse(entries=[pb.Entry(key=f"shows/{id}", value=state) for id, state in stored])
    named = 'unreadable states of "shows/00", .*"shows/19" and 30 more: '
    ids: list[str] = []

    async def read_page(request: pb.ListRequest) -> pb.ListResponse:
        return page

    async def read_async() -> None:
        async for id, _ in async_listed_actors(declaration_of(Show), read_page):
            ids.append(id)

    with raises("handler_failed", named) as caught:
        ids.extend(id for id, _ in listed_actors(declaration_of(Show), lambda _: page))
    with raises("handler_failed", named):
        asyncio.run(read_async())
    assert (ids, caught.value.key, caplog.messages) == (["y", "z", "y", "z"], "shows/00", [])

    assert next(listed_actors(declaration_of(Show), lambda _: page)).id == "y"
    assert caplog.messages == [caught.value.message]


@pytest.fixture
def ids(cluster: hedgerow.Cluster) -> list[str]:
    """The ids of stored shows that fill more than one page."""
    ids = [f"{number:02}" for number in range(20)]
    for id in ids:
        cluster.put(f"shows/{id}", "{}".ljust(60_000))  # a page has 1 MiB
    return ids


def test_a_list_reads_a_page_only_when_the_loop_needs_it(own_node: Node, ids: list[str]) -> None:
    with recording_proxy(own_node) as proxy, connect(proxy.url) as proxied:
        listed = proxied.list_actors(Show)
        assert proxy.requests == []
        assert next(listed) == ("00", Show())
        assert len({request.body for request in proxy.requests}) == 1
        assert [id for id, _ in listed] == ids[1:]
        assert len({request.body for request in proxy.requests}) > 1
        assert all(pb.ListRequest.from_binary(request.body).renew_snapshot for request in proxy.requests)

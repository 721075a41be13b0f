-- {"commit":"32e72245","writtenAt":1799216190206,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:11098","timestamp":1799216185300167,"version":"2"},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:11098","timestamp":1799216185274177,"version":"1"}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:11098","timestamp":1799216185316702,"version":"-@1799216185316702"}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMT8FZF83H3AF9NZWNZY0C3","value":"","leader":"127.0.0.1:11098","timestamp":1799216185334672,"version":"01MBMT8FZF83H3AF9NZWNZY0C3"}],"keys/deleted":[{"key":"keys/deleted","id":"01MBMT8G093NCG40A3EGNM08EN","value":"","leader":"127.0.0.1:11098","timestamp":1799216185354593,"version":"01MBMT8G093NCG40A3EGNM08EN","deleted":true},{"key":"keys/deleted","id":"01MBMT8FZT34KQ0MV20F9AZ4FZ","value":"v","leader":"127.0.0.1:11098","timestamp":1799216185341768,"version":"01MBMT8FZT34KQ0MV20F9AZ4FZ"}],"keys/purged":[{"key":"keys/purged","id":"01MBMT8G0CEQ9RSY42EC480GQX","value":"","leader":"127.0.0.1:11098","timestamp":1799216185365374,"version":"01MBMT8G0CEQ9RSY42EC480GQX","deleted":true}],"keys/moved":[{"key":"keys/moved","id":"01MBMT8G1044E1SHYPW0KCPMBN","value":"","leader":"127.0.0.1:11098","timestamp":1799216185385352,"version":"01MBMT8G1044E1SHYPW0KCPMBN","deleted":true},{"key":"keys/moved","id":"01MBMT8G053CRMYJ9BQEH0JD2S","value":"v","leader":"127.0.0.1:11098","timestamp":1799216185352313,"version":"01MBMT8G053CRMYJ9BQEH0JD2S"}],"keys/new":[{"key":"keys/new","id":"01MBMT8G1044E1SHYPW0KCPMBN","value":"v","leader":"127.0.0.1:11098","timestamp":1799216185385351,"version":"01MBMT8G1044E1SHYPW0KCPMBN"}],"keys/lasting":[{"key":"keys/lasting","id":"01MBMT8G1F581NE7B8W8V5TDF4","value":"v","leader":"127.0.0.1:11098","timestamp":1799216185394991,"version":"01MBMT8G1F581NE7B8W8V5TDF4","ttlMs":3600000}]},"lockToken":"1799216185453602","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799216185493456"},"interruptedTime":"2027-01-06T06:16:27.000Z","runs":[{"time":"2027-01-06T06:16:29.000Z","began":"2027-01-06T06:16:29.016Z","ended":"2027-01-06T06:16:29.027Z","attempt":1,"node":"writer","outcome":"ok","error":null,"manual":false}],"schedules":[{"name":"done","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interrupted","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interval","cron":"@every 6h","timeZone":"UTC","pausedAt":null},{"name":"paused","cron":"30 6 * * *","timeZone":"Europe/Berlin","pausedAt":"2027-01-06T06:16:29.207Z"}],"alarmTime":"2027-01-06T07:16:29.254Z"},"exported":"{\"format\":\"hedgerow-keys\",\"version\":1,\"time\":\"2027-01-06T06:16:29.738Z\"}\n{\"key\":\"__alarms/carts/due\",\"value\":\"{\\\"at\\\":1799216190469,\\\"attempts\\\":1,\\\"error\\\":\\\"the shop is down\\\"}\"}\n{\"key\":\"__alarms/carts/later\",\"value\":\"{\\\"at\\\":1799219789254}\"}\n{\"key\":\"carts/due\",\"value\":\"{\\\"items\\\":[\\\"1\\\"]}\"}\n{\"key\":\"carts/later\",\"value\":\"{\\\"items\\\":[\\\"3600000\\\",\\\"tea\\\"]}\"}\n{\"key\":\"grüße/🦔 \\\"'\\\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\",\"value\":\"\"}\n{\"key\":\"keys/history\",\"value\":\"two\\nlines of \\\"€\\\"\"}\n{\"key\":\"keys/lasting\",\"value\":\"v\",\"ttlMs\":3595657}\n{\"key\":\"keys/new\",\"value\":\"v\"}\n{\"key\":\"keys/register\",\"value\":\"newer\"}\n{\"key\":\"schedule/done\",\"value\":\"{\\\"time\\\":1799216189000,\\\"attempt\\\":1,\\\"done\\\":true}\"}\n{\"key\":\"schedule/interrupted\",\"value\":\"{\\\"time\\\":1799216187000,\\\"attempt\\\":1,\\\"done\\\":false}\"}\n{\"key\":\"schedule/interval\",\"value\":\"{\\\"time\\\":1799216189066,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"key\":\"schedule/paused\",\"value\":\"{\\\"time\\\":1799216189107,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"key\":\"versioned/1\",\"value\":\"{\\\"__hedgerow_version\\\":2,\\\"items\\\":[\\\"tea\\\"]}\"}\n{\"end\":true,\"count\":14}\n"}
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE FUNCTION public.logtable_commit(hashes uuid[], keys text[], ids text[], contents text[], leaders text[], expected_hashes uuid[], expected_ids text[], expected_times bigint[], valid_until bigint) RETURNS bigint
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
      DECLARE
        total integer := cardinality(hashes);
        base bigint := greatest(0, (SELECT newest FROM public."logtable_keys" WHERE hash = '14aa57fe-a22a-c4f3-d186-08f5e01d634f'),
          (SELECT timestamp FROM public."logtable" WHERE NOT starts_with(key, '__hedge/semaphore/') AND NOT starts_with(key, '__caller=')
            AND timestamp <= 9007194959773696 ORDER BY timestamp DESC LIMIT 1));
        probes uuid[];
      BEGIN
        IF total = 0 THEN
          base := greatest(base, (extract(epoch FROM clock_timestamp()) * 1000000)::bigint);
        ELSE
          base := public."logtable_tick"(total, base) - total;
          PERFORM set_config('lock_timeout', '50', true);
        END IF;
        IF cardinality(expected_hashes) > 0 THEN
          IF current_setting('transaction_isolation') <> 'read committed' THEN
            -- The snapshot is older than the lock. These inserts fail if a key was written since.
            WITH probed AS (INSERT INTO public."logtable_keys" (hash, key, newest, newest_id)
              SELECT hash, '', 0, '' FROM unnest(expected_hashes) AS hash ON CONFLICT DO NOTHING RETURNING hash)
            SELECT array_agg(hash) INTO probes FROM probed;
            DELETE FROM public."logtable_keys" WHERE hash = ANY (probes);
          END IF;
          PERFORM FROM unnest(expected_hashes, expected_ids, expected_times) AS e (hash, id, timestamp)
            WHERE NOT coalesce((SELECT v.id = e.id AND v.timestamp = coalesce(e.timestamp, v.timestamp)
          FROM (SELECT * FROM public."logtable" AS l WHERE l.hash = e.hash ORDER BY l.timestamp DESC LIMIT 1) AS v), e.id = '');
          IF FOUND THEN RETURN NULL; END IF;
        END IF;
        IF base >= valid_until THEN
          IF greatest((extract(epoch FROM clock_timestamp()) * 1000000)::bigint, greatest(0, (SELECT newest FROM public."logtable_keys" WHERE hash = '14aa57fe-a22a-c4f3-d186-08f5e01d634f'),
          (SELECT timestamp FROM public."logtable" WHERE NOT starts_with(key, '__hedge/semaphore/') AND NOT starts_with(key, '__caller=')
            AND timestamp <= 9007194959773696 ORDER BY timestamp DESC LIMIT 1))) > valid_until THEN RETURN NULL; END IF;
        END IF;
        IF total = 0 THEN RETURN base; END IF;
        BEGIN
          INSERT INTO public."logtable" (hash, id, timestamp, key, value, leader)
            SELECT hash, id, base + n, key, value, leader FROM unnest(hashes, keys, ids, contents, leaders) WITH ORDINALITY AS i (hash, key, id, value, leader, n) WHERE id <> '-';
        EXCEPTION WHEN unique_violation THEN
          RETURN NULL;
        END;
        INSERT INTO public."logtable_keys" (hash, key, newest, newest_id, expected)
          SELECT DISTINCT ON (hash) hash, key, base + n, id, 'limit='
            FROM unnest(hashes, keys, ids) WITH ORDINALITY AS i (hash, key, id, n) ORDER BY hash, n DESC
          ON CONFLICT (hash) DO UPDATE SET newest = excluded.newest, newest_id = excluded.newest_id;
        IF '-' = ANY (ids) THEN
          INSERT INTO public."logtable" (hash, id, timestamp, key, value, leader)
            SELECT DISTINCT ON (hash) hash, id, base + n, key, value, leader FROM unnest(hashes, keys, ids, contents, leaders) WITH ORDINALITY AS i (hash, key, id, value, leader, n)
              WHERE id = '-' ORDER BY hash, n DESC ON CONFLICT (id, hash) DO UPDATE
        SET timestamp = excluded.timestamp, value = excluded.value, leader = excluded.leader;
        END IF;
        RETURN base + total;
      END $$;
CREATE FUNCTION public.logtable_stamp() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
      BEGIN
        PERFORM pg_advisory_xact_lock(1212434258, 'public."logtable_clock"'::regclass::oid::integer);
        IF current_setting('lock_timeout') = '0' THEN
          PERFORM set_config('lock_timeout', '1000', true);
        END IF;
        NEW.newest := setval('public."logtable_clock"', greatest(nextval('public."logtable_clock"'), (extract(epoch FROM clock_timestamp()) * 1000000)::bigint));
        RETURN NEW;
      END $$;
CREATE FUNCTION public.logtable_tick(count integer, table_end bigint) RETURNS bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
      BEGIN
        IF NOT has_any_column_privilege(coalesce(nullif(current_setting('role'), 'none'), session_user), 'public."logtable"'::regclass, 'INSERT') THEN
          RAISE insufficient_privilege USING MESSAGE = 'permission denied for table ' || 'public."logtable"';
        END IF;
        IF (count BETWEEN 1 AND 10000 AND table_end BETWEEN 0 AND 9007194959773696) IS NOT TRUE THEN
          RAISE numeric_value_out_of_range;
        END IF;
        PERFORM pg_advisory_xact_lock(1212434258, 'public."logtable_clock"'::regclass::oid::integer);
        RETURN setval('public."logtable_clock"', greatest(nextval('public."logtable_clock"'), table_end + 1, (extract(epoch FROM clock_timestamp()) * 1000000)::bigint) + count - 1);
      END $$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.locktable (
    name text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL,
    heartbeat bigint NOT NULL,
    timeline text NOT NULL,
    lease_ms bigint NOT NULL,
    writer text NOT NULL
)
WITH (fillfactor='50');
CREATE TABLE public.locktable_last (
    name text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL
);
CREATE TABLE public.logtable (
    hash uuid NOT NULL,
    id text NOT NULL COLLATE pg_catalog."C",
    "timestamp" bigint NOT NULL,
    key text NOT NULL,
    value text NOT NULL,
    leader text NOT NULL
);
CREATE SEQUENCE public.logtable_clock
    START WITH 0
    INCREMENT BY 1
    MINVALUE 0
    NO MAXVALUE
    CACHE 1;
CREATE TABLE public.logtable_keys (
    hash uuid NOT NULL,
    key text NOT NULL,
    newest bigint NOT NULL,
    newest_id text NOT NULL,
    expected text
)
WITH (fillfactor='70');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/log-format', 0, 0, '', 0, '2');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/lease/hedgerow', 0, 0, '', 0, '4000');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/database', 0, 0, '', 0, '01MBMT8FRPBTYKWC2HNNDXKK3W');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/shards/hedgerow', 0, 0, '', 0, '13 rendezvous');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/state-prefixes/hedgerow', 0, 0, '', 0, '["carts/","versioned/"]');
INSERT INTO public.locktable VALUES ('hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B', 0, 5, '00000001', 0, '{"address":"127.0.0.1:11098","endpoint":"127.0.0.1:11098","incarnation":1799216184897,"missing":[],"revision":1}');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/0', 1799216185493414, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/1', 1799216185493449, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/10', 1799216185493456, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/11', 1799216185493463, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/12', 1799216185493469, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/2', 1799216185493475, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/3', 1799216185493480, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/4', 1799216185493506, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/5', 1799216185493513, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/6', 1799216185493518, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/7', 1799216185493523, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/8', 1799216185493529, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/9', 1799216185493536, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT8FV4CD6X86FEDE6H884B');
INSERT INTO public.locktable VALUES ('hedgerow/ephemeral/127.0.0.1:11098/01MBMT8ME7852X9ZW86JDA6MVH', 1799216189906157, 1488966911029901, '00000001', 4000, '127.0.0.1:11098');
INSERT INTO public.locktable VALUES ('hedge/spindle/lockname/hedgerow', 1799216185207906, 4, '00000001', 4000, '127.0.0.1:11098');
INSERT INTO public.locktable VALUES ('schedule/interrupted', 1799216187003270, 3496443345754307, '00000001', 9000, '127.0.0.1:11098');
INSERT INTO public.locktable VALUES ('jobs', 1799216185453602, 944707409543941, '00000001', 4000, '127.0.0.1:11098');
INSERT INTO public.locktable VALUES ('schedule/done', 1799216189012447, 0, '00000001', 9000, '127.0.0.1:11098');
INSERT INTO public.locktable VALUES ('schedule/interval', 1799216189131551, 0, '00000001', 9000, '127.0.0.1:11098');
INSERT INTO public.locktable VALUES ('schedule/paused', 1799216189205695, 0, '00000001', 9000, '127.0.0.1:11098');
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT8FQN01CFQ30NM14STBZM', 1799216185103987);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/lockname/hedgerow', 1799216185207906);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT8FQQAR99SA5J74CA19MA', 1799216185239102);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT8FQQAR9BSTNS684T0S15', 1799216185429126);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT8FQN01CGNBWRMMS5RNG3', 1799216185448481);
INSERT INTO public.locktable_last VALUES ('jobs', 1799216185453602);
INSERT INTO public.locktable_last VALUES ('schedule/interrupted', 1799216187003270);
INSERT INTO public.locktable_last VALUES ('schedule/done', 1799216189012447);
INSERT INTO public.locktable_last VALUES ('schedule/interval', 1799216189131551);
INSERT INTO public.locktable_last VALUES ('schedule/paused', 1799216189205695);
INSERT INTO public.locktable_last VALUES ('hedgerow/ephemeral/127.0.0.1:11098/01MBMT8ME7852X9ZW86JDA6MVH', 1799216189906157);
INSERT INTO public.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '1', 1799216185274177, 'keys/history', 'first', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '2', 1799216185300167, 'keys/history', 'two
lines of "€"', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('0f787827-4950-f34d-ee23-78cd61249669', '-', 1799216185316702, 'keys/register', 'newer', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', '01MBMT8FZF83H3AF9NZWNZY0C3', 1799216185334672, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMT8FZT34KQ0MV20F9AZ4FZ', 1799216185341768, 'keys/deleted', 'v', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMT8G02BR1BT8RABFAS1AM1', 1799216185349437, 'keys/purged', 'v', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMT8G053CRMYJ9BQEH0JD2S', 1799216185352313, 'keys/moved', 'v', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMT8G093NCG40A3EGNM08EN', 1799216185354593, 'keys/deleted', '', '127.0.0.1:11098 deleted');
INSERT INTO public.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMT8G0CEQ9RSY42EC480GQX', 1799216185365374, 'keys/purged', '', '127.0.0.1:11098 purged');
INSERT INTO public.logtable VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '01MBMT8G0CEQ9S8B3HD7QMN4QJ', 1799216185365375, '__hedgerow/due/purge/keys/purged', '{"key":"keys/purged","id":"01MBMT8G0CEQ9RSY42EC480GQX"}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('36157478-3ef3-5243-a2cf-824ece0194f9', '-', 1799216185379981, '__hedgerow/trimmed', '{"carts/":{"limit":0,"trimmed":1799216185341768,"lastTombstone":0,"erased":0},"__alarms/carts/":{"limit":0,"trimmed":1799216185354593,"lastTombstone":0,"erased":0},"versioned/":{"limit":0,"trimmed":1799216185354593,"lastTombstone":0,"erased":0},"__alarms/versioned/":{"limit":0,"trimmed":1799216185354593,"lastTombstone":0,"erased":0}}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', '01MBMT8G1044E1SHYPW0KCPMBN', 1799216185385351, 'keys/new', 'v', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMT8G1044E1SHYPW0KCPMBN', 1799216185385352, 'keys/moved', '', '127.0.0.1:11098 deleted');
INSERT INTO public.logtable VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', '01MBMT8G1F581NE7B8W8V5TDF4', 1799216185394991, 'keys/lasting', 'v', '127.0.0.1:11098 ttl=3600000');
INSERT INTO public.logtable VALUES ('de4530ce-3825-535e-c487-da369b06f470', '-', 1799216185394992, '__hedgerow/due/ttl/keys/lasting', '{"key":"keys/lasting","id":"01MBMT8G1F581NE7B8W8V5TDF4","ttlMs":3600000}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', 'limit=1', 1799216185437504, '__hedge/semaphore/exports', 'delete-on-empty', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('12221f06-5505-1c48-f1be-e82065469aad', '__hedge/semaphore/exports', 1799216185437505, '__caller=127.0.0.1:11098', '{"owner":"127.0.0.1:11098","holder":"127.0.0.1:11098","incarnation":1799216184897,"grant":"01MBMT8G1Z49W9NJSM5N02QMTH","cluster":"hedgerow"}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '-', 1799216187009302, '__schedule/state/interrupted', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216185509,"declaredBy":"127.0.0.1:11098","progress":{"time":1799216187000,"attempt":1,"done":false},"crashes":0,"failures":0,"runs":[{"time":1799216187000,"attempt":1,"node":"writer","began":1799216187007,"token":"1799216187003270","host":"127.0.0.1:11098"}],"retries":0}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', '-', 1799216187013304, 'schedule/interrupted', '{"time":1799216187000,"attempt":1,"done":false}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '-', 1799216189035644, '__schedule/state/done', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216187017,"declaredBy":"127.0.0.1:11098","progress":{"time":1799216189000,"attempt":1,"done":true},"crashes":0,"failures":0,"runs":[{"time":1799216189000,"attempt":1,"node":"writer","began":1799216189016,"token":"1799216189012447","ended":1799216189027,"outcome":"ok"}],"lastSuccess":1799216189027}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', '-', 1799216189044865, 'schedule/done', '{"time":1799216189000,"attempt":1,"done":true}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('4219474e-8553-b08b-bb68-1725bd1d5ba5', '-', 1799216189158455, '__schedule/state/interval', '{"cron":"00 00 29 02 *","timeZone":"UTC","since":1799216189066,"declaredBy":"0.6.0","progress":{"time":1799216189066,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"masked":{"cron":"@every 6h","declaredBy":"127.0.0.1:11098"}}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('694beb3f-e3f6-491e-1fc8-a15f1eb7636b', '-', 1799216189166566, 'schedule/interval', '{"time":1799216189066,"attempt":0,"done":true}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', '-', 1799216189176521, 'schedule/paused', '{"time":1799216189107,"attempt":0,"done":true}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '-', 1799216189208383, '__schedule/state/paused', '{"cron":"30 6 * * *","timeZone":"Europe/Berlin","since":1799216189107,"declaredBy":"127.0.0.1:11098","progress":{"time":1799216189107,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"pause":{"from":1799216189207},"retryAt":253402300799000}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', '01MBMT8KT8CXRZZDX5GSYNC9VY', 1799216189265559, 'carts/later', '{"items":["3600000"]}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('b3cf4c05-049a-8bfc-c36c-61a4f6439f58', '01MBMT8KT8CXRZZDX5GSYNC9VY', 1799216189265560, '__alarms/carts/later', '{"at":1799219789254}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', '01MBMT8KTS9NQJB9VDYM882G0S', 1799216189275486, 'carts/later', '{"items":["3600000","tea"]}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('08ae463c-f0b5-d1c0-941b-5566ce5b1192', '01MBMT8KV33ZEH36Y2QXZ44BV4', 1799216189286772, 'versioned/1', '{"__hedgerow_version":2,"items":["tea"]}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('aac8f81d-ce86-fec3-63d6-abd7d94238ba', '01MBMT8KVCFVSZEF1WG4M2M8D4', 1799216189295168, 'carts/due', '{"items":["1"]}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT8KVCFVSZEF1WG4M2M8D4', 1799216189295169, '__alarms/carts/due', '{"at":1799216189294}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT8KW2316BQ81MPH56JYHC', 1799216189318361, '__alarms/carts/due', '{"at":1799216190652,"attempts":1,"unended":1}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT8KWCA4CW8R4EQPW84A32', 1799216189330729, '__alarms/carts/due', '{"at":1799216190469,"attempts":1,"error":"the shop is down"}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', '01MBMT8ME61X8DHGDRJNXNSFSS', 1799216189940629, 'ending/ephemeral', 'v', '127.0.0.1:11098 ephemeral');
INSERT INTO public.logtable VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '-', 1799216189940630, '__hedgerow/due/ephemeral/ending/ephemeral', '{"key":"ending/ephemeral","id":"01MBMT8ME61X8DHGDRJNXNSFSS","fence":{"name":"hedgerow/ephemeral/127.0.0.1:11098/01MBMT8ME7852X9ZW86JDA6MVH","token":1799216189906157}}', '127.0.0.1:11098');
INSERT INTO public.logtable VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', '01MBMT8MFPC1QSM6D8E6A6363M', 1799216189943521, 'ending/ttl', 'v', '127.0.0.1:11098 ttl=3000');
INSERT INTO public.logtable VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '-', 1799216189943522, '__hedgerow/due/ttl/ending/ttl', '{"key":"ending/ttl","id":"01MBMT8MFPC1QSM6D8E6A6363M","ttlMs":3000}', '127.0.0.1:11098');
INSERT INTO public.logtable_keys VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', 'keys/history', 1799216185300167, '2', 'limit=');
INSERT INTO public.logtable_keys VALUES ('0f787827-4950-f34d-ee23-78cd61249669', 'keys/register', 1799216185316702, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', 1799216185334672, '01MBMT8FZF83H3AF9NZWNZY0C3', 'limit=');
INSERT INTO public.logtable_keys VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', 'keys/deleted', 1799216185354593, '01MBMT8G093NCG40A3EGNM08EN', 'limit=');
INSERT INTO public.logtable_keys VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', 'keys/purged', 1799216185365374, '01MBMT8G0CEQ9RSY42EC480GQX', 'limit=');
INSERT INTO public.logtable_keys VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '__hedgerow/due/purge/keys/purged', 1799216185365375, '01MBMT8G0CEQ9S8B3HD7QMN4QJ', 'limit=');
INSERT INTO public.logtable_keys VALUES ('36157478-3ef3-5243-a2cf-824ece0194f9', '__hedgerow/trimmed', 1799216185379981, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', 'keys/new', 1799216185385351, '01MBMT8G1044E1SHYPW0KCPMBN', 'limit=');
INSERT INTO public.logtable_keys VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', 'keys/moved', 1799216185385352, '01MBMT8G1044E1SHYPW0KCPMBN', 'limit=');
INSERT INTO public.logtable_keys VALUES ('de4530ce-3825-535e-c487-da369b06f470', '__hedgerow/due/ttl/keys/lasting', 1799216185394992, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', 'keys/lasting', 1799216185394991, '01MBMT8G1F581NE7B8W8V5TDF4', 'limit=');
INSERT INTO public.logtable_keys VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', '__hedge/semaphore/exports', 1799216185437503, '', NULL);
INSERT INTO public.logtable_keys VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '__schedule/state/interrupted', 1799216187009302, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', 'schedule/interrupted', 1799216187013304, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '__schedule/state/done', 1799216189035644, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', 'schedule/done', 1799216189044865, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('4219474e-8553-b08b-bb68-1725bd1d5ba5', '__schedule/state/interval', 1799216189158455, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('694beb3f-e3f6-491e-1fc8-a15f1eb7636b', 'schedule/interval', 1799216189166566, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', 'schedule/paused', 1799216189176521, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '__schedule/state/paused', 1799216189208383, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('b3cf4c05-049a-8bfc-c36c-61a4f6439f58', '__alarms/carts/later', 1799216189265560, '01MBMT8KT8CXRZZDX5GSYNC9VY', 'limit=');
INSERT INTO public.logtable_keys VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', 'carts/later', 1799216189275486, '01MBMT8KTS9NQJB9VDYM882G0S', 'limit=');
INSERT INTO public.logtable_keys VALUES ('08ae463c-f0b5-d1c0-941b-5566ce5b1192', 'versioned/1', 1799216189286772, '01MBMT8KV33ZEH36Y2QXZ44BV4', 'limit=');
INSERT INTO public.logtable_keys VALUES ('aac8f81d-ce86-fec3-63d6-abd7d94238ba', 'carts/due', 1799216189295168, '01MBMT8KVCFVSZEF1WG4M2M8D4', 'limit=');
INSERT INTO public.logtable_keys VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '__alarms/carts/due', 1799216189330729, '01MBMT8KWCA4CW8R4EQPW84A32', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '__hedgerow/due/ephemeral/ending/ephemeral', 1799216189940630, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', 'ending/ephemeral', 1799216189940629, '01MBMT8ME61X8DHGDRJNXNSFSS', 'limit=');
INSERT INTO public.logtable_keys VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', 'ending/ttl', 1799216189943521, '01MBMT8MFPC1QSM6D8E6A6363M', 'limit=');
INSERT INTO public.logtable_keys VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '__hedgerow/due/ttl/ending/ttl', 1799216189943522, '-', 'limit=');
SELECT pg_catalog.setval('public.logtable_clock', 1799216189943522, true);
ALTER TABLE ONLY public.locktable_last
    ADD CONSTRAINT locktable_last_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.locktable
    ADD CONSTRAINT locktable_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.logtable_keys
    ADD CONSTRAINT logtable_keys_pkey PRIMARY KEY (hash);
ALTER TABLE ONLY public.logtable
    ADD CONSTRAINT logtable_pkey PRIMARY KEY (id, hash);
CREATE UNIQUE INDEX locktable_fence ON public.locktable USING btree (name, token);
CREATE INDEX logtable_by_key ON public.logtable_keys USING btree ("left"(key, 600) COLLATE "C", hash);
CREATE INDEX logtable_by_time ON public.logtable USING btree (hash, "timestamp");
CREATE INDEX logtable_order ON public.logtable USING btree ("timestamp") WHERE ((NOT starts_with(key, '__hedge/semaphore/'::text)) AND (NOT starts_with(key, '__caller='::text)));
CREATE TRIGGER stamp BEFORE INSERT ON public.logtable_keys FOR EACH ROW WHEN (((new.expected IS DISTINCT FROM 'limit='::text) AND (new.newest_id <> ''::text))) EXECUTE FUNCTION public.logtable_stamp();
REVOKE ALL ON FUNCTION public.logtable_stamp() FROM PUBLIC;

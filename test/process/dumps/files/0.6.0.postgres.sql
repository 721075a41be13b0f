-- {"commit":"dd91c41b","writtenAt":1799216165064,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:19098","timestamp":1799216160182660,"version":"2"},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:19098","timestamp":1799216160163224,"version":"1"}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:19098","timestamp":1799216160236476,"version":"-@1799216160236476"}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMT7QFKF8YKZSN5GMV0H49Q","value":"","leader":"127.0.0.1:19098","timestamp":1799216160246298,"version":"01MBMT7QFKF8YKZSN5GMV0H49Q"}],"keys/deleted":[{"key":"keys/deleted","id":"01MBMT7QH1ARWWNYZXCCNJN8VE","value":"","leader":"127.0.0.1:19098","timestamp":1799216160292321,"version":"01MBMT7QH1ARWWNYZXCCNJN8VE","deleted":true},{"key":"keys/deleted","id":"01MBMT7QFRDGK4YHJ9CNP0KZN1","value":"v","leader":"127.0.0.1:19098","timestamp":1799216160268066,"version":"01MBMT7QFRDGK4YHJ9CNP0KZN1"}],"keys/purged":[{"key":"keys/purged","id":"01MBMT7QH52VG5ARAFGE2E2TM5","value":"","leader":"127.0.0.1:19098","timestamp":1799216160294324,"version":"01MBMT7QH52VG5ARAFGE2E2TM5","deleted":true}],"keys/moved":[{"key":"keys/moved","id":"01MBMT7QHD8VK8BHXDGV5AJVAF","value":"","leader":"127.0.0.1:19098","timestamp":1799216160303354,"version":"01MBMT7QHD8VK8BHXDGV5AJVAF","deleted":true},{"key":"keys/moved","id":"01MBMT7QGY51DJKC5D7J1PJZFS","value":"v","leader":"127.0.0.1:19098","timestamp":1799216160288782,"version":"01MBMT7QGY51DJKC5D7J1PJZFS"}],"keys/new":[{"key":"keys/new","id":"01MBMT7QHD8VK8BHXDGV5AJVAF","value":"v","leader":"127.0.0.1:19098","timestamp":1799216160303353,"version":"01MBMT7QHD8VK8BHXDGV5AJVAF"}],"keys/lasting":[{"key":"keys/lasting","id":"01MBMT7QHG3PV89618YDDF0JQ9","value":"v","leader":"127.0.0.1:19098","timestamp":1799216160305447,"version":"01MBMT7QHG3PV89618YDDF0JQ9","ttlMs":3600000}]},"lockToken":"1799216160364390","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799216160379437"},"interruptedTime":"2027-01-06T06:16:02.000Z","runs":[{"time":"2027-01-06T06:16:04.000Z","began":"2027-01-06T06:16:04.018Z","ended":"2027-01-06T06:16:04.033Z","attempt":1,"node":"writer","outcome":"ok","error":null,"manual":false}],"schedules":[{"name":"done","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interrupted","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interval","cron":"@every 6h","timeZone":"UTC","pausedAt":null},{"name":"paused","cron":"30 6 * * *","timeZone":"Europe/Berlin","pausedAt":"2027-01-06T06:16:04.189Z"}],"alarmTime":"2027-01-06T07:16:04.220Z"},"exported":"{\"format\":\"hedgerow-keys\",\"version\":1,\"time\":\"2027-01-06T06:16:04.802Z\"}\n{\"key\":\"__alarms/carts/due\",\"value\":\"{\\\"at\\\":1799216165375,\\\"attempts\\\":1,\\\"error\\\":\\\"the shop is down\\\"}\"}\n{\"key\":\"__alarms/carts/later\",\"value\":\"{\\\"at\\\":1799219764220}\"}\n{\"key\":\"carts/due\",\"value\":\"{\\\"items\\\":[\\\"1\\\"]}\"}\n{\"key\":\"carts/later\",\"value\":\"{\\\"items\\\":[\\\"3600000\\\",\\\"tea\\\"]}\"}\n{\"key\":\"grüße/🦔 \\\"'\\\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\",\"value\":\"\"}\n{\"key\":\"keys/history\",\"value\":\"two\\nlines of \\\"€\\\"\"}\n{\"key\":\"keys/lasting\",\"value\":\"v\",\"ttlMs\":3595504}\n{\"key\":\"keys/new\",\"value\":\"v\"}\n{\"key\":\"keys/register\",\"value\":\"newer\"}\n{\"key\":\"schedule/done\",\"value\":\"{\\\"time\\\":1799216164000,\\\"attempt\\\":1,\\\"done\\\":true}\"}\n{\"key\":\"schedule/interrupted\",\"value\":\"{\\\"time\\\":1799216162000,\\\"attempt\\\":1,\\\"done\\\":false}\"}\n{\"key\":\"schedule/interval\",\"value\":\"{\\\"time\\\":1799216164060,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"key\":\"schedule/paused\",\"value\":\"{\\\"time\\\":1799216164088,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"end\":true,\"count\":13}\n"}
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
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/database', 0, 0, '', 0, '01MBMT7Q809CE8B2XR1JAEEZRW');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/shards/hedgerow', 0, 0, '', 0, '13 rendezvous');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/state-prefixes/hedgerow', 0, 0, '', 0, '["carts/"]');
INSERT INTO public.locktable VALUES ('jobs', 1799216160364390, 323697494227790, '00000001', 4000, '127.0.0.1:19098');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/0', 1799216160379380, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/1', 1799216160379430, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/10', 1799216160379437, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/11', 1799216160379454, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/12', 1799216160379463, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/2', 1799216160379467, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/3', 1799216160379471, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/4', 1799216160379484, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/5', 1799216160379493, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/6', 1799216160379497, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/7', 1799216160379501, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/8', 1799216160379504, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/9', 1799216160379508, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2');
INSERT INTO public.locktable VALUES ('schedule/done', 1799216164013912, 0, '00000001', 9000, '127.0.0.1:19098');
INSERT INTO public.locktable VALUES ('schedule/interrupted', 1799216162004551, 4332514232411251, '00000001', 9000, '127.0.0.1:19098');
INSERT INTO public.locktable VALUES ('hedge/spindle/session/hedgerow/01MBMT7QAN5D0YXPTTRF8TW3X2', 0, 5, '00000001', 0, '{"address":"127.0.0.1:19098","endpoint":"127.0.0.1:19098","incarnation":1799216159751,"missing":[]}');
INSERT INTO public.locktable VALUES ('hedge/spindle/lockname/hedgerow', 1799216160107004, 4, '00000001', 4000, '127.0.0.1:19098');
INSERT INTO public.locktable VALUES ('schedule/interval', 1799216164100059, 0, '00000001', 9000, '127.0.0.1:19098');
INSERT INTO public.locktable VALUES ('schedule/paused', 1799216164181190, 0, '00000001', 9000, '127.0.0.1:19098');
INSERT INTO public.locktable VALUES ('hedgerow/ephemeral/127.0.0.1:19098/01MBMT7W0X60V7AWDN5ZKAB9ZK', 1799216164896206, 1632761399340689, '00000001', 4000, '127.0.0.1:19098');
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT7Q5Z1QFV6N29S2NTYYV7', 1799216159992498);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/lockname/hedgerow', 1799216160107004);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT7Q609AHTHY87Q4FBN153', 1799216160139328);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT7Q609AHWFM330S8AKH2T', 1799216160339596);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT7Q5Z1QFWMEBYZY5ZG2HR', 1799216160354870);
INSERT INTO public.locktable_last VALUES ('jobs', 1799216160364390);
INSERT INTO public.locktable_last VALUES ('schedule/interrupted', 1799216162004551);
INSERT INTO public.locktable_last VALUES ('schedule/done', 1799216164013912);
INSERT INTO public.locktable_last VALUES ('schedule/interval', 1799216164100059);
INSERT INTO public.locktable_last VALUES ('schedule/paused', 1799216164181190);
INSERT INTO public.locktable_last VALUES ('hedgerow/ephemeral/127.0.0.1:19098/01MBMT7W0X60V7AWDN5ZKAB9ZK', 1799216164896206);
INSERT INTO public.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '1', 1799216160163224, 'keys/history', 'first', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '2', 1799216160182660, 'keys/history', 'two
lines of "€"', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('0f787827-4950-f34d-ee23-78cd61249669', '-', 1799216160236476, 'keys/register', 'newer', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', '01MBMT7QFKF8YKZSN5GMV0H49Q', 1799216160246298, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMT7QFRDGK4YHJ9CNP0KZN1', 1799216160268066, 'keys/deleted', 'v', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('36157478-3ef3-5243-a2cf-824ece0194f9', '-', 1799216160278172, '__hedgerow/trimmed', '{"carts/":{"limit":0,"trimmed":1799216160246298,"lastTombstone":0,"erased":0},"__alarms/carts/":{"limit":0,"trimmed":1799216160246298,"lastTombstone":0,"erased":0}}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMT7QGFE758V50MAE2T34S8', 1799216160283202, 'keys/purged', 'v', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMT7QGY51DJKC5D7J1PJZFS', 1799216160288782, 'keys/moved', 'v', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMT7QH1ARWWNYZXCCNJN8VE', 1799216160292321, 'keys/deleted', '', '127.0.0.1:19098 deleted');
INSERT INTO public.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMT7QH52VG5ARAFGE2E2TM5', 1799216160294324, 'keys/purged', '', '127.0.0.1:19098 purged');
INSERT INTO public.logtable VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '01MBMT7QH52VG6QMBWS197CP27', 1799216160294325, '__hedgerow/due/purge/keys/purged', '{"key":"keys/purged","id":"01MBMT7QH52VG5ARAFGE2E2TM5"}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', '01MBMT7QHD8VK8BHXDGV5AJVAF', 1799216160303353, 'keys/new', 'v', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMT7QHD8VK8BHXDGV5AJVAF', 1799216160303354, 'keys/moved', '', '127.0.0.1:19098 deleted');
INSERT INTO public.logtable VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', '01MBMT7QHG3PV89618YDDF0JQ9', 1799216160305447, 'keys/lasting', 'v', '127.0.0.1:19098 ttl=3600000');
INSERT INTO public.logtable VALUES ('de4530ce-3825-535e-c487-da369b06f470', '-', 1799216160305448, '__hedgerow/due/ttl/keys/lasting', '{"key":"keys/lasting","id":"01MBMT7QHG3PV89618YDDF0JQ9","ttlMs":3600000}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', 'limit=1', 1799216160345179, '__hedge/semaphore/exports', 'delete-on-empty', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('99588293-fb35-f84d-fe31-90768775bc89', '__hedge/semaphore/exports', 1799216160345180, '__caller=127.0.0.1:19098', '{"owner":"127.0.0.1:19098","holder":"127.0.0.1:19098","incarnation":1799216159751,"grant":"01MBMT7QJ277FR7KTAB74PE45H","cluster":"hedgerow"}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '-', 1799216162021415, '__schedule/state/interrupted', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216160394,"declaredBy":"127.0.0.1:19098","progress":{"time":1799216162000,"attempt":1,"done":false},"crashes":0,"failures":0,"runs":[{"time":1799216162000,"attempt":1,"node":"writer","began":1799216162008,"token":"1799216162004551"}],"retries":0}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', '-', 1799216162025283, 'schedule/interrupted', '{"time":1799216162000,"attempt":1,"done":false}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '-', 1799216164043536, '__schedule/state/done', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216162027,"declaredBy":"127.0.0.1:19098","progress":{"time":1799216164000,"attempt":1,"done":true},"crashes":0,"failures":0,"runs":[{"time":1799216164000,"attempt":1,"node":"writer","began":1799216164018,"token":"1799216164013912","ended":1799216164033,"outcome":"ok"}],"lastSuccess":1799216164033}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', '-', 1799216164045391, 'schedule/done', '{"time":1799216164000,"attempt":1,"done":true}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('4219474e-8553-b08b-bb68-1725bd1d5ba5', '-', 1799216164145479, '__schedule/state/interval', '{"cron":"00 00 29 02 *","timeZone":"UTC","since":1799216164060,"declaredBy":"0.6.0","progress":{"time":1799216164060,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"masked":{"cron":"@every 6h","declaredBy":"127.0.0.1:19098"}}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('694beb3f-e3f6-491e-1fc8-a15f1eb7636b', '-', 1799216164157917, 'schedule/interval', '{"time":1799216164060,"attempt":0,"done":true}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', '-', 1799216164160260, 'schedule/paused', '{"time":1799216164088,"attempt":0,"done":true}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '-', 1799216164192115, '__schedule/state/paused', '{"cron":"30 6 * * *","timeZone":"Europe/Berlin","since":1799216164088,"declaredBy":"127.0.0.1:19098","progress":{"time":1799216164088,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"pause":{"from":1799216164189},"retryAt":253402300799000}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', '01MBMT7VBW9KWC26PAGR8294JF', 1799216164231379, 'carts/later', '{"items":["3600000"]}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('b3cf4c05-049a-8bfc-c36c-61a4f6439f58', '01MBMT7VBW9KWC26PAGR8294JF', 1799216164231380, '__alarms/carts/later', '{"at":1799219764220}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', '01MBMT7VCE1HTCZCHAMP937VW6', 1799216164245096, 'carts/later', '{"items":["3600000","tea"]}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('aac8f81d-ce86-fec3-63d6-abd7d94238ba', '01MBMT7VCWC2RYAKWTSJ8AJ11P', 1799216164258752, 'carts/due', '{"items":["1"]}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT7VCWC2RYAKWTSJ8AJ11P', 1799216164258753, '__alarms/carts/due', '{"at":1799216164254}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT7VDS1KRP30XX5EZA0X75', 1799216164287802, '__alarms/carts/due', '{"at":1799216165484,"attempts":1,"unended":1}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT7VE69T53CGBQ9RPPSZFV', 1799216164296531, '__alarms/carts/due', '{"at":1799216165375,"attempts":1,"error":"the shop is down"}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', '01MBMT7W0W406VDG0209V0QM84', 1799216164899006, 'ending/ephemeral', 'v', '127.0.0.1:19098 ephemeral');
INSERT INTO public.logtable VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '-', 1799216164899007, '__hedgerow/due/ephemeral/ending/ephemeral', '{"key":"ending/ephemeral","id":"01MBMT7W0W406VDG0209V0QM84","fence":{"name":"hedgerow/ephemeral/127.0.0.1:19098/01MBMT7W0X60V7AWDN5ZKAB9ZK","token":1799216164896206}}', '127.0.0.1:19098');
INSERT INTO public.logtable VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', '01MBMT7W143C1BRB3SBZWCXYK2', 1799216164903016, 'ending/ttl', 'v', '127.0.0.1:19098 ttl=3000');
INSERT INTO public.logtable VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '-', 1799216164903017, '__hedgerow/due/ttl/ending/ttl', '{"key":"ending/ttl","id":"01MBMT7W143C1BRB3SBZWCXYK2","ttlMs":3000}', '127.0.0.1:19098');
INSERT INTO public.logtable_keys VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', 'keys/history', 1799216160182660, '2', 'limit=');
INSERT INTO public.logtable_keys VALUES ('0f787827-4950-f34d-ee23-78cd61249669', 'keys/register', 1799216160236476, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', 1799216160246298, '01MBMT7QFKF8YKZSN5GMV0H49Q', 'limit=');
INSERT INTO public.logtable_keys VALUES ('36157478-3ef3-5243-a2cf-824ece0194f9', '__hedgerow/trimmed', 1799216160278172, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', 'keys/deleted', 1799216160292321, '01MBMT7QH1ARWWNYZXCCNJN8VE', 'limit=');
INSERT INTO public.logtable_keys VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', 'keys/purged', 1799216160294324, '01MBMT7QH52VG5ARAFGE2E2TM5', 'limit=');
INSERT INTO public.logtable_keys VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '__hedgerow/due/purge/keys/purged', 1799216160294325, '01MBMT7QH52VG6QMBWS197CP27', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', 'keys/new', 1799216160303353, '01MBMT7QHD8VK8BHXDGV5AJVAF', 'limit=');
INSERT INTO public.logtable_keys VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', 'keys/moved', 1799216160303354, '01MBMT7QHD8VK8BHXDGV5AJVAF', 'limit=');
INSERT INTO public.logtable_keys VALUES ('de4530ce-3825-535e-c487-da369b06f470', '__hedgerow/due/ttl/keys/lasting', 1799216160305448, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', 'keys/lasting', 1799216160305447, '01MBMT7QHG3PV89618YDDF0JQ9', 'limit=');
INSERT INTO public.logtable_keys VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', '__hedge/semaphore/exports', 1799216160345178, '', NULL);
INSERT INTO public.logtable_keys VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '__schedule/state/interrupted', 1799216162021415, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', 'schedule/interrupted', 1799216162025283, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '__schedule/state/done', 1799216164043536, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', 'schedule/done', 1799216164045391, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('4219474e-8553-b08b-bb68-1725bd1d5ba5', '__schedule/state/interval', 1799216164145479, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('694beb3f-e3f6-491e-1fc8-a15f1eb7636b', 'schedule/interval', 1799216164157917, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', 'schedule/paused', 1799216164160260, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '__schedule/state/paused', 1799216164192115, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('b3cf4c05-049a-8bfc-c36c-61a4f6439f58', '__alarms/carts/later', 1799216164231380, '01MBMT7VBW9KWC26PAGR8294JF', 'limit=');
INSERT INTO public.logtable_keys VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', 'carts/later', 1799216164245096, '01MBMT7VCE1HTCZCHAMP937VW6', 'limit=');
INSERT INTO public.logtable_keys VALUES ('aac8f81d-ce86-fec3-63d6-abd7d94238ba', 'carts/due', 1799216164258752, '01MBMT7VCWC2RYAKWTSJ8AJ11P', 'limit=');
INSERT INTO public.logtable_keys VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '__alarms/carts/due', 1799216164296531, '01MBMT7VE69T53CGBQ9RPPSZFV', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '__hedgerow/due/ephemeral/ending/ephemeral', 1799216164899007, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', 'ending/ephemeral', 1799216164899006, '01MBMT7W0W406VDG0209V0QM84', 'limit=');
INSERT INTO public.logtable_keys VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', 'ending/ttl', 1799216164903016, '01MBMT7W143C1BRB3SBZWCXYK2', 'limit=');
INSERT INTO public.logtable_keys VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '__hedgerow/due/ttl/ending/ttl', 1799216164903017, '-', 'limit=');
SELECT pg_catalog.setval('public.logtable_clock', 1799216164903017, true);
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

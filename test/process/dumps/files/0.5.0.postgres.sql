-- {"commit":"91c23cb3","writtenAt":1799216088331,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:11398","timestamp":1799216083533623,"version":"2"},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:11398","timestamp":1799216083508460,"version":"1"}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:11398","timestamp":1799216083600087,"version":"-@1799216083600087"}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMT5CMJ3GSX5G1DH46GN4MY","value":"","leader":"127.0.0.1:11398","timestamp":1799216083610698,"version":"01MBMT5CMJ3GSX5G1DH46GN4MY"}],"keys/deleted":[{"key":"keys/deleted","id":"01MBMT5CNF12RR71R68VW345A4","value":"","leader":"127.0.0.1:11398","timestamp":1799216083634379,"version":"01MBMT5CNF12RR71R68VW345A4","deleted":true},{"key":"keys/deleted","id":"01MBMT5CMV1S6JJKP5D5H1CR01","value":"v","leader":"127.0.0.1:11398","timestamp":1799216083615138,"version":"01MBMT5CMV1S6JJKP5D5H1CR01"}],"keys/purged":[{"key":"keys/purged","id":"01MBMT5CNQB7KTS7CTQ34JNK8X","value":"","leader":"127.0.0.1:11398","timestamp":1799216083646704,"version":"01MBMT5CNQB7KTS7CTQ34JNK8X","deleted":true}],"keys/moved":[{"key":"keys/moved","id":"01MBMT5CP15W3GM56CJVP2BWF6","value":"","leader":"127.0.0.1:11398","timestamp":1799216083658693,"version":"01MBMT5CP15W3GM56CJVP2BWF6","deleted":true},{"key":"keys/moved","id":"01MBMT5CNAEST1YA5E5QSWHGTH","value":"v","leader":"127.0.0.1:11398","timestamp":1799216083630645,"version":"01MBMT5CNAEST1YA5E5QSWHGTH"}],"keys/new":[{"key":"keys/new","id":"01MBMT5CP15W3GM56CJVP2BWF6","value":"v","leader":"127.0.0.1:11398","timestamp":1799216083658692,"version":"01MBMT5CP15W3GM56CJVP2BWF6"}],"keys/lasting":[{"key":"keys/lasting","id":"01MBMT5CPB385HF1WNFZ494H9C","value":"v","leader":"127.0.0.1:11398","timestamp":1799216083663425,"version":"01MBMT5CPB385HF1WNFZ494H9C","ttlMs":3600000}]},"lockToken":"1799216083815506","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799216083761622"},"interruptedTime":"2027-01-06T06:14:45.000Z","runs":[{"time":"2027-01-06T06:14:47.000Z","began":"2027-01-06T06:14:47.014Z","ended":"2027-01-06T06:14:47.039Z","attempt":1,"node":"writer","outcome":"ok","error":null,"manual":false}],"schedules":[{"name":"done","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interrupted","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"paused","cron":"30 6 * * *","timeZone":"Europe/Berlin","pausedAt":"2027-01-06T06:14:47.208Z"}]},"exported":"{\"format\":\"hedgerow-keys\",\"version\":1,\"time\":\"2027-01-06T06:14:48.013Z\"}\n{\"key\":\"grüße/🦔 \\\"'\\\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\",\"value\":\"\"}\n{\"key\":\"keys/history\",\"value\":\"two\\nlines of \\\"€\\\"\"}\n{\"key\":\"keys/lasting\",\"value\":\"v\",\"ttlMs\":3595651}\n{\"key\":\"keys/new\",\"value\":\"v\"}\n{\"key\":\"keys/register\",\"value\":\"newer\"}\n{\"key\":\"schedule/done\",\"value\":\"{\\\"time\\\":1799216087000,\\\"attempt\\\":1,\\\"done\\\":true}\"}\n{\"key\":\"schedule/interrupted\",\"value\":\"{\\\"time\\\":1799216085000,\\\"attempt\\\":1,\\\"done\\\":false}\"}\n{\"key\":\"schedule/paused\",\"value\":\"{\\\"time\\\":1799216087108,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"end\":true,\"count\":8}\n"}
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
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/database', 0, 0, '', 0, '01MBMT5C9V7GM2CQG0SVV8MT4E');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/shards/hedgerow', 0, 0, '', 0, '13 rendezvous');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/0', 1799216083761549, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/1', 1799216083761605, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/10', 1799216083761622, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/11', 1799216083761626, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/12', 1799216083761636, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/2', 1799216083761641, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/3', 1799216083761644, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/4', 1799216083761657, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/5', 1799216083761670, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/6', 1799216083761674, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/7', 1799216083761687, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/8', 1799216083761699, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/9', 1799216083761703, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF');
INSERT INTO public.locktable VALUES ('schedule/done', 1799216087010822, 0, '00000001', 9000, '127.0.0.1:11398');
INSERT INTO public.locktable VALUES ('hedge/spindle/lockname/hedgerow', 1799216083424611, 4, '00000001', 4000, '127.0.0.1:11398');
INSERT INTO public.locktable VALUES ('jobs', 1799216083815506, 4, '00000001', 4000, '127.0.0.1:11398');
INSERT INTO public.locktable VALUES ('schedule/paused', 1799216087206380, 0, '00000001', 9000, '127.0.0.1:11398');
INSERT INTO public.locktable VALUES ('hedge/spindle/session/hedgerow/01MBMT5CDE6RWQCYT1X5X0X2KF', 0, 5, '00000001', 0, '{"address":"127.0.0.1:11398","endpoint":"127.0.0.1:11398","incarnation":1799216082999,"missing":[]}');
INSERT INTO public.locktable VALUES ('schedule/interrupted', 1799216085016450, 2, '00000001', 9000, '127.0.0.1:11398');
INSERT INTO public.locktable VALUES ('hedgerow/ephemeral/127.0.0.1:11398/01MBMT5H238YFSEJVDAMB3E8QP', 1799216088135504, 1, '00000001', 4000, '127.0.0.1:11398');
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT5C7B2YGM6CFXFPCJG8K7', 1799216083241340);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/lockname/hedgerow', 1799216083424611);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT5C7E3DX4TV1ZYAJ6YWWD', 1799216083475692);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT5C7E3DX6PKCTV7D0W6PF', 1799216083768966);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT5C7B2YGN558TRPT5WBK1', 1799216083806496);
INSERT INTO public.locktable_last VALUES ('jobs', 1799216083815506);
INSERT INTO public.locktable_last VALUES ('schedule/interrupted', 1799216085016450);
INSERT INTO public.locktable_last VALUES ('schedule/done', 1799216087010822);
INSERT INTO public.locktable_last VALUES ('schedule/paused', 1799216087206380);
INSERT INTO public.locktable_last VALUES ('hedgerow/ephemeral/127.0.0.1:11398/01MBMT5H238YFSEJVDAMB3E8QP', 1799216088135504);
INSERT INTO public.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '1', 1799216083508460, 'keys/history', 'first', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '2', 1799216083533623, 'keys/history', 'two
lines of "€"', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('0f787827-4950-f34d-ee23-78cd61249669', '-', 1799216083600087, 'keys/register', 'newer', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', '01MBMT5CMJ3GSX5G1DH46GN4MY', 1799216083610698, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMT5CMV1S6JJKP5D5H1CR01', 1799216083615138, 'keys/deleted', 'v', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMT5CN1AS1GF6H73EP41Z2X', 1799216083618609, 'keys/purged', 'v', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMT5CNAEST1YA5E5QSWHGTH', 1799216083630645, 'keys/moved', 'v', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMT5CNF12RR71R68VW345A4', 1799216083634379, 'keys/deleted', '', '127.0.0.1:11398 deleted');
INSERT INTO public.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMT5CNQB7KTS7CTQ34JNK8X', 1799216083646704, 'keys/purged', '', '127.0.0.1:11398 purged');
INSERT INTO public.logtable VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '01MBMT5CNRCW8R6KPPCZXQHRD8', 1799216083646705, '__hedgerow/due/purge/keys/purged', '{"key":"keys/purged","id":"01MBMT5CNQB7KTS7CTQ34JNK8X"}', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', '01MBMT5CP15W3GM56CJVP2BWF6', 1799216083658692, 'keys/new', 'v', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMT5CP15W3GM56CJVP2BWF6', 1799216083658693, 'keys/moved', '', '127.0.0.1:11398 deleted');
INSERT INTO public.logtable VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', '01MBMT5CPB385HF1WNFZ494H9C', 1799216083663425, 'keys/lasting', 'v', '127.0.0.1:11398 ttl=3600000');
INSERT INTO public.logtable VALUES ('de4530ce-3825-535e-c487-da369b06f470', '-', 1799216083663426, '__hedgerow/due/ttl/keys/lasting', '{"key":"keys/lasting","id":"01MBMT5CPB385HF1WNFZ494H9C","ttlMs":3600000}', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', 'limit=1', 1799216083773659, '__hedge/semaphore/exports', 'delete-on-empty', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('be763783-0f8b-a888-4e9b-36e18c7f23e1', '__hedge/semaphore/exports', 1799216083773660, '__caller=127.0.0.1:11398', '{"owner":"127.0.0.1:11398","holder":"127.0.0.1:11398","incarnation":1799216082999,"grant":"01MBMT5CQV1CTB7QRETRJPMSDQ","cluster":"hedgerow"}', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '-', 1799216085032644, '__schedule/state/interrupted', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216083832,"declaredBy":"127.0.0.1:11398","progress":{"time":1799216085000,"attempt":1,"done":false},"crashes":0,"failures":0,"runs":[{"time":1799216085000,"attempt":1,"node":"writer","began":1799216085022,"token":"1799216085016450"}],"retries":0}', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', '-', 1799216085041268, 'schedule/interrupted', '{"time":1799216085000,"attempt":1,"done":false}', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '-', 1799216087066737, '__schedule/state/done', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216085046,"declaredBy":"127.0.0.1:11398","progress":{"time":1799216087000,"attempt":1,"done":true},"crashes":0,"failures":0,"runs":[{"time":1799216087000,"attempt":1,"node":"writer","began":1799216087014,"token":"1799216087010822","ended":1799216087039,"outcome":"ok"}],"lastSuccess":1799216087039}', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', '-', 1799216087072097, 'schedule/done', '{"time":1799216087000,"attempt":1,"done":true}', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', '-', 1799216087161938, 'schedule/paused', '{"time":1799216087108,"attempt":0,"done":true}', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '-', 1799216087216720, '__schedule/state/paused', '{"cron":"30 6 * * *","timeZone":"Europe/Berlin","since":1799216087108,"declaredBy":"127.0.0.1:11398","progress":{"time":1799216087108,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"pause":{"from":1799216087208},"retryAt":253402300799000}', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', '01MBMT5H238YFRXYZQJXTG21VY', 1799216088137055, 'ending/ephemeral', 'v', '127.0.0.1:11398 ephemeral');
INSERT INTO public.logtable VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '-', 1799216088137056, '__hedgerow/due/ephemeral/ending/ephemeral', '{"key":"ending/ephemeral","id":"01MBMT5H238YFRXYZQJXTG21VY","fence":{"name":"hedgerow/ephemeral/127.0.0.1:11398/01MBMT5H238YFSEJVDAMB3E8QP","token":1799216088135504}}', '127.0.0.1:11398');
INSERT INTO public.logtable VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', '01MBMT5H2C0FG91MX51AFCCNRA', 1799216088144161, 'ending/ttl', 'v', '127.0.0.1:11398 ttl=3000');
INSERT INTO public.logtable VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '-', 1799216088144162, '__hedgerow/due/ttl/ending/ttl', '{"key":"ending/ttl","id":"01MBMT5H2C0FG91MX51AFCCNRA","ttlMs":3000}', '127.0.0.1:11398');
INSERT INTO public.logtable_keys VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', 'keys/history', 1799216083533623, '2', 'limit=');
INSERT INTO public.logtable_keys VALUES ('0f787827-4950-f34d-ee23-78cd61249669', 'keys/register', 1799216083600087, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', 1799216083610698, '01MBMT5CMJ3GSX5G1DH46GN4MY', 'limit=');
INSERT INTO public.logtable_keys VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', 'keys/deleted', 1799216083634379, '01MBMT5CNF12RR71R68VW345A4', 'limit=');
INSERT INTO public.logtable_keys VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', 'keys/purged', 1799216083646704, '01MBMT5CNQB7KTS7CTQ34JNK8X', 'limit=');
INSERT INTO public.logtable_keys VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '__hedgerow/due/purge/keys/purged', 1799216083646705, '01MBMT5CNRCW8R6KPPCZXQHRD8', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', 'keys/new', 1799216083658692, '01MBMT5CP15W3GM56CJVP2BWF6', 'limit=');
INSERT INTO public.logtable_keys VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', 'keys/moved', 1799216083658693, '01MBMT5CP15W3GM56CJVP2BWF6', 'limit=');
INSERT INTO public.logtable_keys VALUES ('de4530ce-3825-535e-c487-da369b06f470', '__hedgerow/due/ttl/keys/lasting', 1799216083663426, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', 'keys/lasting', 1799216083663425, '01MBMT5CPB385HF1WNFZ494H9C', 'limit=');
INSERT INTO public.logtable_keys VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', '__hedge/semaphore/exports', 1799216083773658, '', NULL);
INSERT INTO public.logtable_keys VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '__schedule/state/interrupted', 1799216085032644, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', 'schedule/interrupted', 1799216085041268, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '__schedule/state/done', 1799216087066737, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', 'schedule/done', 1799216087072097, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', 'schedule/paused', 1799216087161938, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '__schedule/state/paused', 1799216087216720, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '__hedgerow/due/ephemeral/ending/ephemeral', 1799216088137056, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', 'ending/ephemeral', 1799216088137055, '01MBMT5H238YFRXYZQJXTG21VY', 'limit=');
INSERT INTO public.logtable_keys VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', 'ending/ttl', 1799216088144161, '01MBMT5H2C0FG91MX51AFCCNRA', 'limit=');
INSERT INTO public.logtable_keys VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '__hedgerow/due/ttl/ending/ttl', 1799216088144162, '-', 'limit=');
SELECT pg_catalog.setval('public.logtable_clock', 1799216088144162, true);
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

-- {"commit":"0bebc475","writtenAt":1799216224922,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:11198","timestamp":1799216218797699,"version":"2"},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:11198","timestamp":1799216218744444,"version":"1"}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:11198","timestamp":1799216218844471,"version":"-@1799216218844471"}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMT9GQ358C4383NQR44PQ3C","value":"","leader":"127.0.0.1:11198","timestamp":1799216218852595,"version":"01MBMT9GQ358C4383NQR44PQ3C"}],"keys/deleted":[{"key":"keys/deleted","id":"01MBMT9GQX5S5DS6YYA8YRH10N","value":"","leader":"127.0.0.1:11198","timestamp":1799216218886677,"version":"01MBMT9GQX5S5DS6YYA8YRH10N","deleted":true},{"key":"keys/deleted","id":"01MBMT9GQ56MHSPVMDDTJ7Z5XJ","value":"v","leader":"127.0.0.1:11198","timestamp":1799216218858597,"version":"01MBMT9GQ56MHSPVMDDTJ7Z5XJ"}],"keys/purged":[{"key":"keys/purged","id":"01MBMT9GR7E2BJMQWKKV736SNP","value":"","leader":"127.0.0.1:11198","timestamp":1799216218890683,"version":"01MBMT9GR7E2BJMQWKKV736SNP","deleted":true}],"keys/moved":[{"key":"keys/moved","id":"01MBMT9GRK3A883ZYQ8JA9D1D3","value":"","leader":"127.0.0.1:11198","timestamp":1799216218900888,"version":"01MBMT9GRK3A883ZYQ8JA9D1D3","deleted":true},{"key":"keys/moved","id":"01MBMT9GQG5C6ARNWGS8WYDP2W","value":"v","leader":"127.0.0.1:11198","timestamp":1799216218876542,"version":"01MBMT9GQG5C6ARNWGS8WYDP2W"}],"keys/new":[{"key":"keys/new","id":"01MBMT9GRK3A883ZYQ8JA9D1D3","value":"v","leader":"127.0.0.1:11198","timestamp":1799216218900887,"version":"01MBMT9GRK3A883ZYQ8JA9D1D3"}],"keys/lasting":[{"key":"keys/lasting","id":"01MBMT9GRR7G9EJDNDDDGPHXD2","value":"v","leader":"127.0.0.1:11198","timestamp":1799216218906607,"version":"01MBMT9GRR7G9EJDNDDDGPHXD2","ttlMs":3600000}]},"lockToken":"1799216219035355","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799216219001844"},"interruptedTime":"2027-01-06T06:17:01.000Z","runs":[{"time":"2027-01-06T06:17:03.000Z","began":"2027-01-06T06:17:03.027Z","ended":"2027-01-06T06:17:03.050Z","attempt":1,"node":"writer","outcome":"ok","error":null,"manual":false}],"schedules":[{"name":"done","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interrupted","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interval","cron":"@every 6h","timeZone":"UTC","pausedAt":null},{"name":"paused","cron":"30 6 * * *","timeZone":"Europe/Berlin","pausedAt":"2027-01-06T06:17:03.240Z"}],"alarmTime":"2027-01-06T07:17:03.340Z","reply":"6370185d-ac2a-4f30-bc9e-f28c1c54f045","rejection":"in_the_past: 01f8155f-00ec-459d-844f-bd6c3b1117bc","namedAlarmTime":"2027-01-06T07:17:03.520Z"},"exported":"{\"format\":\"hedgerow-keys\",\"version\":1,\"time\":\"2027-01-06T06:17:04.505Z\"}\n{\"key\":\"__alarms/carts/due\",\"value\":\"{\\\"at\\\":1799216227557,\\\"attempts\\\":2,\\\"error\\\":\\\"the shop is down\\\"}\"}\n{\"key\":\"__alarms/carts/later\",\"value\":\"{\\\"at\\\":1799219823340}\"}\n{\"key\":\"__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C\",\"value\":\"{\\\"call\\\":\\\"IltJz0AXTa-kvLQdt14Fl8\\\",\\\"reply\\\":\\\"NjM3MDE4NWQtYWMyYS00ZjMwLWJjOWUtZjI4YzFjNTRmMDQ1\\\"}\",\"ttlMs\":86399023}\n{\"key\":\"__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a\",\"value\":\"{\\\"call\\\":\\\"YxBL3WlMudvuwgmrsChG6i\\\",\\\"code\\\":\\\"in_the_past\\\",\\\"text\\\":\\\"01f8155f-00ec-459d-844f-bd6c3b1117bc\\\"}\",\"ttlMs\":86399042}\n{\"key\":\"__timers/reminders/due\",\"value\":\"{\\\"remind\\\":{\\\"at\\\":1799216225108,\\\"attempts\\\":1,\\\"error\\\":\\\"the mail server is down\\\"}}\"}\n{\"key\":\"__timers/reminders/later\",\"value\":\"{\\\"remind\\\":{\\\"at\\\":1799219823520}}\"}\n{\"key\":\"carts/due\",\"value\":\"{\\\"items\\\":[\\\"1\\\"]}\"}\n{\"key\":\"carts/later\",\"value\":\"{\\\"items\\\":[\\\"3600000\\\",\\\"tea\\\"]}\"}\n{\"key\":\"grüße/🦔 \\\"'\\\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\",\"value\":\"\"}\n{\"key\":\"keys/history\",\"value\":\"two\\nlines of \\\"€\\\"\"}\n{\"key\":\"keys/lasting\",\"value\":\"v\",\"ttlMs\":3594402}\n{\"key\":\"keys/new\",\"value\":\"v\"}\n{\"key\":\"keys/register\",\"value\":\"newer\"}\n{\"key\":\"reminders/due\",\"value\":\"{\\\"calls\\\":1,\\\"firedInAttempts\\\":[]}\"}\n{\"key\":\"reminders/later\",\"value\":\"{\\\"calls\\\":1,\\\"firedInAttempts\\\":[]}\"}\n{\"key\":\"schedule/done\",\"value\":\"{\\\"time\\\":1799216223000,\\\"attempt\\\":1,\\\"done\\\":true}\"}\n{\"key\":\"schedule/interrupted\",\"value\":\"{\\\"time\\\":1799216221000,\\\"attempt\\\":1,\\\"done\\\":false}\"}\n{\"key\":\"schedule/interval\",\"value\":\"{\\\"time\\\":1799216223121,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"key\":\"schedule/paused\",\"value\":\"{\\\"time\\\":1799216223153,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"key\":\"versioned/1\",\"value\":\"{\\\"__hedgerow_version\\\":2,\\\"items\\\":[\\\"tea\\\"]}\"}\n{\"end\":true,\"count\":20}\n"}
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
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/database', 0, 0, '', 0, '01MBMT9GC1ARV4ZHA0Z1DHV695');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/shards/hedgerow', 0, 0, '', 0, '13 rendezvous');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/state-prefixes/hedgerow', 0, 0, '', 0, '["carts/","reminders/","versioned/"]');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/0', 1799216219001788, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/1', 1799216219001838, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/10', 1799216219001844, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/11', 1799216219001848, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/12', 1799216219001852, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/2', 1799216219001856, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/3', 1799216219001859, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/4', 1799216219001863, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/5', 1799216219001866, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/6', 1799216219001870, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/7', 1799216219001874, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/8', 1799216219001885, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/9', 1799216219001888, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2');
INSERT INTO public.locktable VALUES ('hedge/spindle/session/hedgerow/01MBMT9GFB8Y1RTRB8B6WVG0W2', 0, 6, '00000001', 0, '{"address":"127.0.0.1:11198","endpoint":"127.0.0.1:11198","incarnation":1799216218228,"missing":[],"revision":1}');
INSERT INTO public.locktable VALUES ('schedule/done', 1799216223007445, 0, '00000001', 9000, '127.0.0.1:11198');
INSERT INTO public.locktable VALUES ('schedule/interrupted', 1799216221011202, 2822111111673717, '00000001', 9000, '127.0.0.1:11198');
INSERT INTO public.locktable VALUES ('jobs', 1799216219035355, 1937122374956234, '00000001', 4000, '127.0.0.1:11198');
INSERT INTO public.locktable VALUES ('schedule/interval', 1799216223163746, 0, '00000001', 9000, '127.0.0.1:11198');
INSERT INTO public.locktable VALUES ('schedule/paused', 1799216223236377, 0, '00000001', 9000, '127.0.0.1:11198');
INSERT INTO public.locktable VALUES ('hedge/spindle/lockname/hedgerow', 1799216218627012, 5, '00000001', 4000, '127.0.0.1:11198');
INSERT INTO public.locktable VALUES ('hedgerow/ephemeral/127.0.0.1:11198/01MBMT9PDY2Q2T8Z5VQAKZY9SW', 1799216224711499, 2691643454267574, '00000001', 4000, '127.0.0.1:11198');
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT9GAQDGJK053X8REV3EG0', 1799216218488767);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/lockname/hedgerow', 1799216218627012);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT9GAQDGJNKT6ST9ZTJMGY', 1799216218723688);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT9GAR5GZFQ4536DYNTR6M', 1799216218989840);
INSERT INTO public.locktable_last VALUES ('hedge/spindle/generation/01MBMT9GAQDGJMG5AMAM7NC9HV', 1799216219028796);
INSERT INTO public.locktable_last VALUES ('jobs', 1799216219035355);
INSERT INTO public.locktable_last VALUES ('schedule/interrupted', 1799216221011202);
INSERT INTO public.locktable_last VALUES ('schedule/done', 1799216223007445);
INSERT INTO public.locktable_last VALUES ('schedule/interval', 1799216223163746);
INSERT INTO public.locktable_last VALUES ('schedule/paused', 1799216223236377);
INSERT INTO public.locktable_last VALUES ('hedgerow/ephemeral/127.0.0.1:11198/01MBMT9PDY2Q2T8Z5VQAKZY9SW', 1799216224711499);
INSERT INTO public.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '1', 1799216218744444, 'keys/history', 'first', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '2', 1799216218797699, 'keys/history', 'two
lines of "€"', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('0f787827-4950-f34d-ee23-78cd61249669', '-', 1799216218844471, 'keys/register', 'newer', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', '01MBMT9GQ358C4383NQR44PQ3C', 1799216218852595, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMT9GQ56MHSPVMDDTJ7Z5XJ', 1799216218858597, 'keys/deleted', 'v', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMT9GQBED2GQGSFSC7DDJWT', 1799216218862691, 'keys/purged', 'v', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('36157478-3ef3-5243-a2cf-824ece0194f9', '-', 1799216218871296, '__hedgerow/trimmed', '{"carts/":{"limit":0,"trimmed":1799216218818369,"lastTombstone":0,"erased":0},"__alarms/carts/":{"limit":0,"trimmed":1799216218852595,"lastTombstone":0,"erased":0},"__timers/carts/":{"limit":0,"trimmed":1799216218852595,"lastTombstone":0,"erased":0},"reminders/":{"limit":0,"trimmed":1799216218852595,"lastTombstone":0,"erased":0},"__alarms/reminders/":{"limit":0,"trimmed":1799216218852595,"lastTombstone":0,"erased":0},"__timers/reminders/":{"limit":0,"trimmed":1799216218852595,"lastTombstone":0,"erased":0},"versioned/":{"limit":0,"trimmed":1799216218852595,"lastTombstone":0,"erased":0},"__alarms/versioned/":{"limit":0,"trimmed":1799216218852595,"lastTombstone":0,"erased":0},"__timers/versioned/":{"limit":0,"trimmed":1799216218852595,"lastTombstone":0,"erased":0}}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMT9GQG5C6ARNWGS8WYDP2W', 1799216218876542, 'keys/moved', 'v', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMT9GQX5S5DS6YYA8YRH10N', 1799216218886677, 'keys/deleted', '', '127.0.0.1:11198 deleted');
INSERT INTO public.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMT9GR7E2BJMQWKKV736SNP', 1799216218890683, 'keys/purged', '', '127.0.0.1:11198 purged');
INSERT INTO public.logtable VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '01MBMT9GR81PGADKWBNSHYMDQD', 1799216218890684, '__hedgerow/due/purge/keys/purged', '{"key":"keys/purged","id":"01MBMT9GR7E2BJMQWKKV736SNP"}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', '01MBMT9GRK3A883ZYQ8JA9D1D3', 1799216218900887, 'keys/new', 'v', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMT9GRK3A883ZYQ8JA9D1D3', 1799216218900888, 'keys/moved', '', '127.0.0.1:11198 deleted');
INSERT INTO public.logtable VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', '01MBMT9GRR7G9EJDNDDDGPHXD2', 1799216218906607, 'keys/lasting', 'v', '127.0.0.1:11198 ttl=3600000');
INSERT INTO public.logtable VALUES ('de4530ce-3825-535e-c487-da369b06f470', '-', 1799216218906608, '__hedgerow/due/ttl/keys/lasting', '{"key":"keys/lasting","id":"01MBMT9GRR7G9EJDNDDDGPHXD2","ttlMs":3600000}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', 'limit=1', 1799216219001864, '__hedge/semaphore/exports', 'delete-on-empty', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('396a739b-2969-331e-e60c-2a7b7a578adf', '__hedge/semaphore/exports', 1799216219001865, '__caller=127.0.0.1:11198', '{"owner":"127.0.0.1:11198","holder":"127.0.0.1:11198","incarnation":1799216218228,"grant":"01MBMT9GTJAZFRA56WRH9EXV1H","cluster":"hedgerow"}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '-', 1799216221032205, '__schedule/state/interrupted', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216219060,"declaredBy":"127.0.0.1:11198","progress":{"time":1799216221000,"attempt":1,"done":false},"crashes":0,"failures":0,"runs":[{"time":1799216221000,"attempt":1,"node":"writer","began":1799216221023,"token":"1799216221011202","host":"127.0.0.1:11198"}],"retries":0}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', '-', 1799216221042773, 'schedule/interrupted', '{"time":1799216221000,"attempt":1,"done":false}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '-', 1799216223077407, '__schedule/state/done', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216221055,"declaredBy":"127.0.0.1:11198","progress":{"time":1799216223000,"attempt":1,"done":true},"crashes":0,"failures":0,"runs":[{"time":1799216223000,"attempt":1,"node":"writer","began":1799216223027,"token":"1799216223007445","ended":1799216223050,"outcome":"ok"}],"lastSuccess":1799216223050}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', '-', 1799216223088780, 'schedule/done', '{"time":1799216223000,"attempt":1,"done":true}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('4219474e-8553-b08b-bb68-1725bd1d5ba5', '-', 1799216223185102, '__schedule/state/interval', '{"cron":"00 00 29 02 *","timeZone":"UTC","since":1799216223121,"declaredBy":"0.6.0","progress":{"time":1799216223121,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"masked":{"cron":"@every 6h","declaredBy":"127.0.0.1:11198"}}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('694beb3f-e3f6-491e-1fc8-a15f1eb7636b', '-', 1799216223193199, 'schedule/interval', '{"time":1799216223121,"attempt":0,"done":true}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', '-', 1799216223219599, 'schedule/paused', '{"time":1799216223153,"attempt":0,"done":true}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '-', 1799216223243977, '__schedule/state/paused', '{"cron":"30 6 * * *","timeZone":"Europe/Berlin","since":1799216223153,"declaredBy":"127.0.0.1:11198","progress":{"time":1799216223153,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"pause":{"from":1799216223240},"retryAt":253402300799000}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', '01MBMT9N3DCQ5FSQ998PS8DDMG', 1799216223369064, 'carts/later', '{"items":["3600000"]}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('b3cf4c05-049a-8bfc-c36c-61a4f6439f58', '01MBMT9N3DCQ5FSQ998PS8DDMG', 1799216223369065, '__alarms/carts/later', '{"at":1799219823340}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', '01MBMT9N4T7M9K2Y6XRS9KZRT3', 1799216223388788, 'carts/later', '{"items":["3600000","tea"]}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('08ae463c-f0b5-d1c0-941b-5566ce5b1192', '01MBMT9N5KEBWM94VB0R8HHP0Z', 1799216223422877, 'versioned/1', '{"__hedgerow_version":2,"items":["tea"]}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('aac8f81d-ce86-fec3-63d6-abd7d94238ba', '01MBMT9N6102X97617TR6AKYH4', 1799216223431978, 'carts/due', '{"items":["1"]}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT9N6102X97617TR6AKYH4', 1799216223431979, '__alarms/carts/due', '{"at":1799216223427}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT9N72C7SHA80Y82C0829R', 1799216223464283, '__alarms/carts/due', '{"at":1799216224565,"attempts":1,"unended":1}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT9N7MA3MHC52XXR1CGMDE', 1799216223486676, '__alarms/carts/due', '{"at":1799216224550,"attempts":1,"error":"the shop is down"}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('efe1ff4e-e625-2a48-4664-98f30f005915', '01MBMT9N92EG6ZATPNY7VJ7ZMG', 1799216223527833, 'reminders/later', '{"calls":1,"firedInAttempts":[]}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('fcb9ad6c-14c4-9c29-7cd8-8699865661e2', '01MBMT9N92EG6ZATPNY7VJ7ZMG', 1799216223527834, '__timers/reminders/later', '{"remind":{"at":1799219823520}}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('954b7708-fc5d-8e1d-dd7e-5320876eefe9', '01MBMT9N92EG6ZATPNY7VJ7ZMG', 1799216223527835, '__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', '{"call":"IltJz0AXTa-kvLQdt14Fl8","reply":"NjM3MDE4NWQtYWMyYS00ZjMwLWJjOWUtZjI4YzFjNTRmMDQ1"}', '127.0.0.1:11198 ttl=86400000');
INSERT INTO public.logtable VALUES ('a0ad7979-b069-3d26-15da-0b9addfa164a', '-', 1799216223527836, '__hedgerow/due/ttl/__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', '{"key":"__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C","id":"01MBMT9N92EG6ZATPNY7VJ7ZMG","ttlMs":86400000}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('9c393fc6-814b-eae3-e9b1-0e4be420730d', '01MBMT9N9RCYRJ2TN68545YZ82', 1799216223546661, '__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', '{"call":"YxBL3WlMudvuwgmrsChG6i","code":"in_the_past","text":"01f8155f-00ec-459d-844f-bd6c3b1117bc"}', '127.0.0.1:11198 ttl=86400000');
INSERT INTO public.logtable VALUES ('8f235999-25de-0101-9fd4-0f005f3c0725', '-', 1799216223546662, '__hedgerow/due/ttl/__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', '{"key":"__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a","id":"01MBMT9N9RCYRJ2TN68545YZ82","ttlMs":86400000}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('cef94f0b-00c1-0569-523f-41310e206615', '01MBMT9NBBBGX3A7FRPCWRQQ5Z', 1799216223606971, 'reminders/due', '{"calls":1,"firedInAttempts":[]}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMT9NBBBGX3A7FRPCWRQQ5Z', 1799216223606972, '__timers/reminders/due', '{"remind":{"at":1799216223596}}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT9P9T2SDRDZPQV66HQSTW', 1799216224572506, '__alarms/carts/due', '{"error":"the shop is down","at":1799216226958,"attempts":2,"unended":1}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMT9NCG2KJS4A2AGDDBT93M', 1799216223642885, '__timers/reminders/due', '{"remind":{"at":1799216225120,"attempts":1,"unended":1}}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT9PA2F1BCTHVMYETV8AK8', 1799216224588192, '__alarms/carts/due', '{"at":1799216227557,"attempts":2,"error":"the shop is down"}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMT9NCWFDGZ2TVA85G1ZS8R', 1799216223674834, '__timers/reminders/due', '{"remind":{"at":1799216225108,"attempts":1,"error":"the mail server is down"}}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', '01MBMT9PDS1M3B9Y4BMMH3Y3QX', 1799216224716505, 'ending/ephemeral', 'v', '127.0.0.1:11198 ephemeral');
INSERT INTO public.logtable VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '-', 1799216224716506, '__hedgerow/due/ephemeral/ending/ephemeral', '{"key":"ending/ephemeral","id":"01MBMT9PDS1M3B9Y4BMMH3Y3QX","fence":{"name":"hedgerow/ephemeral/127.0.0.1:11198/01MBMT9PDY2Q2T8Z5VQAKZY9SW","token":1799216224711499}}', '127.0.0.1:11198');
INSERT INTO public.logtable VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', '01MBMT9PEPAFDHMNHBJXHT10SM', 1799216224730561, 'ending/ttl', 'v', '127.0.0.1:11198 ttl=3000');
INSERT INTO public.logtable VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '-', 1799216224730562, '__hedgerow/due/ttl/ending/ttl', '{"key":"ending/ttl","id":"01MBMT9PEPAFDHMNHBJXHT10SM","ttlMs":3000}', '127.0.0.1:11198');
INSERT INTO public.logtable_keys VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', 'keys/history', 1799216218797699, '2', 'limit=');
INSERT INTO public.logtable_keys VALUES ('0f787827-4950-f34d-ee23-78cd61249669', 'keys/register', 1799216218844471, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', 1799216218852595, '01MBMT9GQ358C4383NQR44PQ3C', 'limit=');
INSERT INTO public.logtable_keys VALUES ('36157478-3ef3-5243-a2cf-824ece0194f9', '__hedgerow/trimmed', 1799216218871296, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', 'keys/deleted', 1799216218886677, '01MBMT9GQX5S5DS6YYA8YRH10N', 'limit=');
INSERT INTO public.logtable_keys VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', 'keys/purged', 1799216218890683, '01MBMT9GR7E2BJMQWKKV736SNP', 'limit=');
INSERT INTO public.logtable_keys VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '__hedgerow/due/purge/keys/purged', 1799216218890684, '01MBMT9GR81PGADKWBNSHYMDQD', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', 'keys/new', 1799216218900887, '01MBMT9GRK3A883ZYQ8JA9D1D3', 'limit=');
INSERT INTO public.logtable_keys VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', 'keys/moved', 1799216218900888, '01MBMT9GRK3A883ZYQ8JA9D1D3', 'limit=');
INSERT INTO public.logtable_keys VALUES ('de4530ce-3825-535e-c487-da369b06f470', '__hedgerow/due/ttl/keys/lasting', 1799216218906608, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', 'keys/lasting', 1799216218906607, '01MBMT9GRR7G9EJDNDDDGPHXD2', 'limit=');
INSERT INTO public.logtable_keys VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', '__hedge/semaphore/exports', 1799216219001863, '', NULL);
INSERT INTO public.logtable_keys VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '__schedule/state/interrupted', 1799216221032205, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', 'schedule/interrupted', 1799216221042773, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '__timers/reminders/due', 1799216223674834, '01MBMT9NCWFDGZ2TVA85G1ZS8R', 'limit=');
INSERT INTO public.logtable_keys VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '__schedule/state/done', 1799216223077407, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', 'schedule/done', 1799216223088780, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('4219474e-8553-b08b-bb68-1725bd1d5ba5', '__schedule/state/interval', 1799216223185102, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('694beb3f-e3f6-491e-1fc8-a15f1eb7636b', 'schedule/interval', 1799216223193199, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', 'schedule/paused', 1799216223219599, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '__schedule/state/paused', 1799216223243977, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('b3cf4c05-049a-8bfc-c36c-61a4f6439f58', '__alarms/carts/later', 1799216223369065, '01MBMT9N3DCQ5FSQ998PS8DDMG', 'limit=');
INSERT INTO public.logtable_keys VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', 'carts/later', 1799216223388788, '01MBMT9N4T7M9K2Y6XRS9KZRT3', 'limit=');
INSERT INTO public.logtable_keys VALUES ('08ae463c-f0b5-d1c0-941b-5566ce5b1192', 'versioned/1', 1799216223422877, '01MBMT9N5KEBWM94VB0R8HHP0Z', 'limit=');
INSERT INTO public.logtable_keys VALUES ('aac8f81d-ce86-fec3-63d6-abd7d94238ba', 'carts/due', 1799216223431978, '01MBMT9N6102X97617TR6AKYH4', 'limit=');
INSERT INTO public.logtable_keys VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '__alarms/carts/due', 1799216224588192, '01MBMT9PA2F1BCTHVMYETV8AK8', 'limit=');
INSERT INTO public.logtable_keys VALUES ('954b7708-fc5d-8e1d-dd7e-5320876eefe9', '__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', 1799216223527835, '01MBMT9N92EG6ZATPNY7VJ7ZMG', 'limit=');
INSERT INTO public.logtable_keys VALUES ('a0ad7979-b069-3d26-15da-0b9addfa164a', '__hedgerow/due/ttl/__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', 1799216223527836, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('efe1ff4e-e625-2a48-4664-98f30f005915', 'reminders/later', 1799216223527833, '01MBMT9N92EG6ZATPNY7VJ7ZMG', 'limit=');
INSERT INTO public.logtable_keys VALUES ('fcb9ad6c-14c4-9c29-7cd8-8699865661e2', '__timers/reminders/later', 1799216223527834, '01MBMT9N92EG6ZATPNY7VJ7ZMG', 'limit=');
INSERT INTO public.logtable_keys VALUES ('8f235999-25de-0101-9fd4-0f005f3c0725', '__hedgerow/due/ttl/__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', 1799216223546662, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('9c393fc6-814b-eae3-e9b1-0e4be420730d', '__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', 1799216223546661, '01MBMT9N9RCYRJ2TN68545YZ82', 'limit=');
INSERT INTO public.logtable_keys VALUES ('cef94f0b-00c1-0569-523f-41310e206615', 'reminders/due', 1799216223606971, '01MBMT9NBBBGX3A7FRPCWRQQ5Z', 'limit=');
INSERT INTO public.logtable_keys VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '__hedgerow/due/ephemeral/ending/ephemeral', 1799216224716506, '-', 'limit=');
INSERT INTO public.logtable_keys VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', 'ending/ephemeral', 1799216224716505, '01MBMT9PDS1M3B9Y4BMMH3Y3QX', 'limit=');
INSERT INTO public.logtable_keys VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', 'ending/ttl', 1799216224730561, '01MBMT9PEPAFDHMNHBJXHT10SM', 'limit=');
INSERT INTO public.logtable_keys VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '__hedgerow/due/ttl/ending/ttl', 1799216224730562, '-', 'limit=');
SELECT pg_catalog.setval('public.logtable_clock', 1799216224730562, true);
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

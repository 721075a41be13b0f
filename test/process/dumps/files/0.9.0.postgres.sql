-- {"commit":"fab46e51","writtenAt":1799216262798,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:17298","timestamp":1799216255781003,"version":"2"},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:17298","timestamp":1799216255742147,"version":"1"}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:17298","timestamp":1799216255861717,"version":"-@1799216255861717"}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMTAMVTD6JS8011977TXHDY","value":"","leader":"127.0.0.1:17298","timestamp":1799216255868623,"version":"01MBMTAMVTD6JS8011977TXHDY"}],"keys/deleted":[{"key":"keys/deleted","id":"01MBMTAMWD0RP298EFWGF4KQ1Y","value":"","leader":"127.0.0.1:17298","timestamp":1799216255889121,"version":"01MBMTAMWD0RP298EFWGF4KQ1Y","deleted":true},{"key":"keys/deleted","id":"01MBMTAMVX8X8NAQRB1VN0BZGH","value":"v","leader":"127.0.0.1:17298","timestamp":1799216255872452,"version":"01MBMTAMVX8X8NAQRB1VN0BZGH"}],"keys/purged":[{"key":"keys/purged","id":"01MBMTAMX25SHD7YDS5P2VSR1T","value":"","leader":"127.0.0.1:17298","timestamp":1799216255913195,"version":"01MBMTAMX25SHD7YDS5P2VSR1T","deleted":true}],"keys/moved":[{"key":"keys/moved","id":"01MBMTAMXN5ZT92XEF49C0ZKQ7","value":"","leader":"127.0.0.1:17298","timestamp":1799216255930360,"version":"01MBMTAMXN5ZT92XEF49C0ZKQ7","deleted":true},{"key":"keys/moved","id":"01MBMTAMW7CWQNBE36YQVYN2BB","value":"v","leader":"127.0.0.1:17298","timestamp":1799216255883048,"version":"01MBMTAMW7CWQNBE36YQVYN2BB"}],"keys/new":[{"key":"keys/new","id":"01MBMTAMXN5ZT92XEF49C0ZKQ7","value":"v","leader":"127.0.0.1:17298","timestamp":1799216255930359,"version":"01MBMTAMXN5ZT92XEF49C0ZKQ7"}],"keys/lasting":[{"key":"keys/lasting","id":"01MBMTAMXXB54RJ76VYCQ4C70C","value":"v","leader":"127.0.0.1:17298","timestamp":1799216255944439,"version":"01MBMTAMXXB54RJ76VYCQ4C70C","ttlMs":3600000}],"plans/1":[{"key":"plans/1","id":"01MBMTAP0S9J0AG96VXZ7K3662","value":"{\"n\":2}","leader":"127.0.0.1:17298","timestamp":1799216257052999,"version":"01MBMTAP0S9J0AG96VXZ7K3662"},{"key":"plans/1","id":"01MBMTAP0CANCKCD6AKVSSN70D","value":"{\"n\":1}","leader":"127.0.0.1:17298","timestamp":1799216257047220,"version":"01MBMTAP0CANCKCD6AKVSSN70D"}]},"lockToken":"1799216256076012","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799216255989517"},"interruptedTime":"2027-01-06T06:17:39.000Z","runs":[{"time":"2027-01-06T06:17:41.000Z","began":"2027-01-06T06:17:41.012Z","ended":"2027-01-06T06:17:41.022Z","attempt":1,"node":"writer","outcome":"ok","error":null,"manual":false}],"schedules":[{"name":"done","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interrupted","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interval","cron":"@every 6h","timeZone":"UTC","pausedAt":null},{"name":"paused","cron":"30 6 * * *","timeZone":"Europe/Berlin","pausedAt":"2027-01-06T06:17:41.254Z"}],"alarmTime":"2027-01-06T07:17:41.305Z","reply":"1cebed93-fdd0-4b55-973e-4eaaf97248c5","rejection":"in_the_past: db569c2a-4a5e-48f6-9671-c85373f02dfb","namedAlarmTime":"2027-01-06T07:17:41.568Z"},"exported":"{\"format\":\"hedgerow-keys\",\"version\":1,\"time\":\"2027-01-06T06:17:42.258Z\",\"keepHistoryMs\":{\"plans/\":2592000000}}\n{\"key\":\"__alarms/carts/due\",\"value\":\"{\\\"at\\\":1799216262740,\\\"attempts\\\":1,\\\"error\\\":\\\"the shop is down\\\"}\"}\n{\"key\":\"__alarms/carts/later\",\"value\":\"{\\\"at\\\":1799219861305}\"}\n{\"key\":\"__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C\",\"value\":\"{\\\"call\\\":\\\"IltJz0AXTa-kvLQdt14Fl8\\\",\\\"reply\\\":\\\"MWNlYmVkOTMtZmRkMC00YjU1LTk3M2UtNGVhYWY5NzI0OGM1\\\"}\",\"ttlMs\":86399312}\n{\"key\":\"__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a\",\"value\":\"{\\\"call\\\":\\\"YxBL3WlMudvuwgmrsChG6i\\\",\\\"code\\\":\\\"in_the_past\\\",\\\"text\\\":\\\"db569c2a-4a5e-48f6-9671-c85373f02dfb\\\"}\",\"ttlMs\":86399336}\n{\"key\":\"__timers/reminders/due\",\"value\":\"{\\\"remind\\\":{\\\"at\\\":1799216262976,\\\"attempts\\\":1,\\\"error\\\":\\\"the mail server is down\\\"}}\"}\n{\"key\":\"__timers/reminders/later\",\"value\":\"{\\\"remind\\\":{\\\"at\\\":1799219861568}}\"}\n{\"key\":\"carts/due\",\"value\":\"{\\\"items\\\":[\\\"1\\\"]}\"}\n{\"key\":\"carts/later\",\"value\":\"{\\\"items\\\":[\\\"3600000\\\",\\\"tea\\\"]}\"}\n{\"key\":\"grüße/🦔 \\\"'\\\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\",\"value\":\"\"}\n{\"key\":\"keys/history\",\"value\":\"two\\nlines of \\\"€\\\"\"}\n{\"key\":\"keys/lasting\",\"value\":\"v\",\"ttlMs\":3593687}\n{\"key\":\"keys/new\",\"value\":\"v\"}\n{\"key\":\"keys/register\",\"value\":\"newer\"}\n{\"key\":\"plans/1\",\"value\":\"{\\\"n\\\":2}\"}\n{\"key\":\"reminders/due\",\"value\":\"{\\\"calls\\\":1,\\\"firedInAttempts\\\":[]}\"}\n{\"key\":\"reminders/later\",\"value\":\"{\\\"calls\\\":1,\\\"firedInAttempts\\\":[]}\"}\n{\"key\":\"schedule/done\",\"value\":\"{\\\"time\\\":1799216261000,\\\"attempt\\\":1,\\\"done\\\":true}\"}\n{\"key\":\"schedule/interrupted\",\"value\":\"{\\\"time\\\":1799216259000,\\\"attempt\\\":1,\\\"done\\\":false}\"}\n{\"key\":\"schedule/interval\",\"value\":\"{\\\"time\\\":1799216261095,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"key\":\"schedule/paused\",\"value\":\"{\\\"time\\\":1799216261124,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"key\":\"versioned/1\",\"value\":\"{\\\"__hedgerow_version\\\":2,\\\"items\\\":[\\\"tea\\\"]}\"}\n{\"end\":true,\"count\":21}\n"}
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA hedgerow;
CREATE FUNCTION hedgerow.logtable_commit(hashes uuid[], keys text[], ids text[], contents text[], leaders text[], expected_hashes uuid[], expected_ids text[], expected_times bigint[], valid_until bigint) RETURNS bigint
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
      DECLARE
        total integer := cardinality(hashes);
        base bigint := greatest(0, (SELECT newest FROM hedgerow."logtable_keys" WHERE hash = '14aa57fe-a22a-c4f3-d186-08f5e01d634f'),
          (SELECT timestamp FROM hedgerow."logtable" WHERE NOT starts_with(key, '__hedge/semaphore/') AND NOT starts_with(key, '__caller=')
            AND timestamp <= 9007194959773696 ORDER BY timestamp DESC LIMIT 1));
        probes uuid[];
      BEGIN
        IF total = 0 THEN
          base := greatest(base, (extract(epoch FROM clock_timestamp()) * 1000000)::bigint);
        ELSE
          base := hedgerow."logtable_tick"(total, base) - total;
          PERFORM set_config('lock_timeout', '50', true);
        END IF;
        IF cardinality(expected_hashes) > 0 THEN
          IF current_setting('transaction_isolation') <> 'read committed' THEN
            -- The snapshot is older than the lock. These inserts fail if a key was written since.
            WITH probed AS (INSERT INTO hedgerow."logtable_keys" (hash, key, newest, newest_id)
              SELECT hash, '', 0, '' FROM unnest(expected_hashes) AS hash ON CONFLICT DO NOTHING RETURNING hash)
            SELECT array_agg(hash) INTO probes FROM probed;
            DELETE FROM hedgerow."logtable_keys" WHERE hash = ANY (probes);
          END IF;
          PERFORM FROM unnest(expected_hashes, expected_ids, expected_times) AS e (hash, id, timestamp)
            WHERE NOT coalesce((SELECT v.id = e.id AND v.timestamp = coalesce(e.timestamp, v.timestamp)
          FROM (SELECT * FROM hedgerow."logtable" AS l WHERE l.hash = e.hash ORDER BY l.timestamp DESC LIMIT 1) AS v), e.id = '');
          IF FOUND THEN RETURN NULL; END IF;
        END IF;
        IF base >= valid_until THEN
          IF greatest((extract(epoch FROM clock_timestamp()) * 1000000)::bigint, greatest(0, (SELECT newest FROM hedgerow."logtable_keys" WHERE hash = '14aa57fe-a22a-c4f3-d186-08f5e01d634f'),
          (SELECT timestamp FROM hedgerow."logtable" WHERE NOT starts_with(key, '__hedge/semaphore/') AND NOT starts_with(key, '__caller=')
            AND timestamp <= 9007194959773696 ORDER BY timestamp DESC LIMIT 1))) > valid_until THEN RETURN NULL; END IF;
        END IF;
        IF total = 0 THEN RETURN base; END IF;
        BEGIN
          INSERT INTO hedgerow."logtable" (hash, id, timestamp, key, value, leader)
            SELECT hash, id, base + n, key, value, leader FROM unnest(hashes, keys, ids, contents, leaders) WITH ORDINALITY AS i (hash, key, id, value, leader, n) WHERE id <> '-';
        EXCEPTION WHEN unique_violation THEN
          RETURN NULL;
        END;
        INSERT INTO hedgerow."logtable_keys" (hash, key, newest, newest_id, expected)
          SELECT DISTINCT ON (hash) hash, key, base + n, id, 'limit='
            FROM unnest(hashes, keys, ids) WITH ORDINALITY AS i (hash, key, id, n) ORDER BY hash, n DESC
          ON CONFLICT (hash) DO UPDATE SET newest = excluded.newest, newest_id = excluded.newest_id;
        IF '-' = ANY (ids) THEN
          INSERT INTO hedgerow."logtable" (hash, id, timestamp, key, value, leader)
            SELECT DISTINCT ON (hash) hash, id, base + n, key, value, leader FROM unnest(hashes, keys, ids, contents, leaders) WITH ORDINALITY AS i (hash, key, id, value, leader, n)
              WHERE id = '-' ORDER BY hash, n DESC ON CONFLICT (id, hash) DO UPDATE
        SET timestamp = excluded.timestamp, value = excluded.value, leader = excluded.leader;
        END IF;
        RETURN base + total;
      END $$;
CREATE FUNCTION hedgerow.logtable_stamp() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
      BEGIN
        PERFORM pg_advisory_xact_lock(1212434258, 'hedgerow."logtable_clock"'::regclass::oid::integer);
        IF current_setting('lock_timeout') = '0' THEN
          PERFORM set_config('lock_timeout', '1000', true);
        END IF;
        NEW.newest := setval('hedgerow."logtable_clock"', greatest(nextval('hedgerow."logtable_clock"'), (extract(epoch FROM clock_timestamp()) * 1000000)::bigint));
        RETURN NEW;
      END $$;
CREATE FUNCTION hedgerow.logtable_tick(count integer, table_end bigint) RETURNS bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
      BEGIN
        IF NOT has_any_column_privilege(coalesce(nullif(current_setting('role'), 'none'), session_user), 'hedgerow."logtable"'::regclass, 'INSERT') THEN
          RAISE insufficient_privilege USING MESSAGE = 'permission denied for table ' || 'hedgerow."logtable"';
        END IF;
        IF (count BETWEEN 1 AND 10000 AND table_end BETWEEN 0 AND 9007194959773696) IS NOT TRUE THEN
          RAISE numeric_value_out_of_range;
        END IF;
        PERFORM pg_advisory_xact_lock(1212434258, 'hedgerow."logtable_clock"'::regclass::oid::integer);
        RETURN setval('hedgerow."logtable_clock"', greatest(nextval('hedgerow."logtable_clock"'), table_end + 1, (extract(epoch FROM clock_timestamp()) * 1000000)::bigint) + count - 1);
      END $$;
CREATE FUNCTION hedgerow.plans_parse_json(stored text) RETURNS jsonb
    LANGUAGE plpgsql IMMUTABLE STRICT
    AS $$
  BEGIN
    RETURN stored::pg_catalog.jsonb;
  EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
    RETURN NULL;
  END $$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE hedgerow.locktable (
    name text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL,
    heartbeat bigint NOT NULL,
    timeline text NOT NULL,
    lease_ms bigint NOT NULL,
    writer text NOT NULL
)
WITH (fillfactor='50');
CREATE TABLE hedgerow.locktable_last (
    name text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL
);
CREATE TABLE hedgerow.logtable (
    hash uuid NOT NULL,
    id text NOT NULL COLLATE pg_catalog."C",
    "timestamp" bigint NOT NULL,
    key text NOT NULL,
    value text NOT NULL,
    leader text NOT NULL
);
CREATE SEQUENCE hedgerow.logtable_clock
    START WITH 0
    INCREMENT BY 1
    MINVALUE 0
    NO MAXVALUE
    CACHE 1;
CREATE TABLE hedgerow.logtable_keys (
    hash uuid NOT NULL,
    key text NOT NULL,
    newest bigint NOT NULL,
    newest_id text NOT NULL,
    expected text
)
WITH (fillfactor='70');
CREATE VIEW hedgerow.plans WITH (security_barrier='true') AS
 SELECT substr(k.key, (length('plans/'::text) + 1)) AS id,
    v.state,
    (v.value || ''::text) AS state_text,
        CASE
            WHEN (v.state IS NULL) THEN NULL::integer
            WHEN (jsonb_typeof((v.state -> '__hedgerow_version'::text)) IS DISTINCT FROM 'number'::text) THEN 1
            WHEN ((((v.state -> '__hedgerow_version'::text))::numeric % (1)::numeric) <> (0)::numeric) THEN 1
            ELSE (LEAST(GREATEST(((v.state -> '__hedgerow_version'::text))::numeric, (1)::numeric), (2147483647)::numeric))::integer
        END AS state_version,
    (to_timestamp((0)::double precision) + ((v."timestamp")::double precision * '00:00:00.000001'::interval)) AS updated_at
   FROM hedgerow.logtable_keys k,
    LATERAL ( SELECT hedgerow.plans_parse_json(NULLIF(l.value, ''::text)) AS state,
            l.value,
            l.leader,
            l."timestamp"
           FROM hedgerow.logtable l
          WHERE (l.hash = k.hash)
          ORDER BY l."timestamp" DESC
         LIMIT 1) v
  WHERE (starts_with(("left"(k.key, 600) COLLATE "C"), 'plans/'::text) AND (v.leader !~~ '% deleted'::text) AND (v.leader !~~ '% purged'::text));
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/setting/log-format', 0, 0, '', 0, '2');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/setting/lease/hedgerow', 0, 0, '', 0, '4000');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/setting/database', 0, 0, '', 0, '01MBMTAM1195S0TC3PJAQVATGX');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/setting/shards/hedgerow', 0, 0, '', 0, '13 rendezvous');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/lockname/hedgerow', 1799216255519774, 6, '00000001', 4000, '127.0.0.1:17298');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/0', 1799216255989468, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/1', 1799216255989511, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/10', 1799216255989517, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/11', 1799216255989522, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/12', 1799216255989526, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/2', 1799216255989536, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/3', 1799216255989540, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/4', 1799216255989544, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/5', 1799216255989547, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/6', 1799216255989551, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/7', 1799216255989555, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/8', 1799216255989559, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/9', 1799216255989563, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/setting/state-prefixes/hedgerow', 0, 0, '', 0, '["carts/","plans/","reminders/","versioned/"]');
INSERT INTO hedgerow.locktable VALUES ('jobs', 1799216256076012, 3895896675452097, '00000001', 4000, '127.0.0.1:17298');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/session/hedgerow/01MBMTAMF62W7VJSKXN8D0EEGA', 0, 7, '00000001', 0, '{"address":"127.0.0.1:17298","endpoint":"127.0.0.1:17298","incarnation":1799216254387,"missing":[],"revision":1}');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/setting/state-history/hedgerow', 0, 0, '', 0, '{"plans/":2592000000}');
INSERT INTO hedgerow.locktable VALUES ('schedule/done', 1799216261005536, 0, '00000001', 9000, '127.0.0.1:17298');
INSERT INTO hedgerow.locktable VALUES ('schedule/interval', 1799216261144925, 0, '00000001', 9000, '127.0.0.1:17298');
INSERT INTO hedgerow.locktable VALUES ('schedule/paused', 1799216261245843, 0, '00000001', 9000, '127.0.0.1:17298');
INSERT INTO hedgerow.locktable VALUES ('schedule/interrupted', 1799216259010800, 1033025205142045, '00000001', 9000, '127.0.0.1:17298');
INSERT INTO hedgerow.locktable VALUES ('hedgerow/ephemeral/127.0.0.1:17298/01MBMTAVBCFSGQ9AR9QTE763AP', 1799216262519531, 133841198877037, '00000001', 4000, '127.0.0.1:17298');
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/generation/01MBMTAKX3DV200M2TGDP8TJGB', 1799216254967269);
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/lockname/hedgerow', 1799216255519774);
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/generation/01MBMTAKX57YBK4MMF87KJM8PA', 1799216255655544);
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/generation/01MBMTAKX57YBNE0592FCFAKYR', 1799216256039263);
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/generation/01MBMTAKX47X5J05K4VY2BZC3K', 1799216256067777);
INSERT INTO hedgerow.locktable_last VALUES ('jobs', 1799216256076012);
INSERT INTO hedgerow.locktable_last VALUES ('schedule/interrupted', 1799216259010800);
INSERT INTO hedgerow.locktable_last VALUES ('schedule/done', 1799216261005536);
INSERT INTO hedgerow.locktable_last VALUES ('schedule/interval', 1799216261144925);
INSERT INTO hedgerow.locktable_last VALUES ('schedule/paused', 1799216261245843);
INSERT INTO hedgerow.locktable_last VALUES ('hedgerow/ephemeral/127.0.0.1:17298/01MBMTAVBCFSGQ9AR9QTE763AP', 1799216262519531);
INSERT INTO hedgerow.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '1', 1799216255742147, 'keys/history', 'first', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '2', 1799216255781003, 'keys/history', 'two
lines of "€"', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('0f787827-4950-f34d-ee23-78cd61249669', '-', 1799216255861717, 'keys/register', 'newer', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', '01MBMTAMVTD6JS8011977TXHDY', 1799216255868623, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMTAMVX8X8NAQRB1VN0BZGH', 1799216255872452, 'keys/deleted', 'v', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMTAMW1EE0XNBXBNNTQY5DG', 1799216255877961, 'keys/purged', 'v', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMTAMW7CWQNBE36YQVYN2BB', 1799216255883048, 'keys/moved', 'v', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMTAMWD0RP298EFWGF4KQ1Y', 1799216255889121, 'keys/deleted', '', '127.0.0.1:17298 deleted');
INSERT INTO hedgerow.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMTAMX25SHD7YDS5P2VSR1T', 1799216255913195, 'keys/purged', '', '127.0.0.1:17298 purged');
INSERT INTO hedgerow.logtable VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '01MBMTAMX34ADN8FHR0ZSV2A46', 1799216255913196, '__hedgerow/due/purge/keys/purged', '{"key":"keys/purged","id":"01MBMTAMX25SHD7YDS5P2VSR1T"}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', '01MBMTAMXN5ZT92XEF49C0ZKQ7', 1799216255930359, 'keys/new', 'v', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMTAMXN5ZT92XEF49C0ZKQ7', 1799216255930360, 'keys/moved', '', '127.0.0.1:17298 deleted');
INSERT INTO hedgerow.logtable VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', '01MBMTAMXXB54RJ76VYCQ4C70C', 1799216255944439, 'keys/lasting', 'v', '127.0.0.1:17298 ttl=3600000');
INSERT INTO hedgerow.logtable VALUES ('de4530ce-3825-535e-c487-da369b06f470', '-', 1799216255944440, '__hedgerow/due/ttl/keys/lasting', '{"key":"keys/lasting","id":"01MBMTAMXXB54RJ76VYCQ4C70C","ttlMs":3600000}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', 'limit=1', 1799216256047699, '__hedge/semaphore/exports', 'delete-on-empty', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('a99841f2-543e-fc18-9df4-e88669f4e794', '__hedge/semaphore/exports', 1799216256047700, '__caller=127.0.0.1:17298', '{"owner":"127.0.0.1:17298","holder":"127.0.0.1:17298","incarnation":1799216254387,"grant":"01MBMTAMZXEF0PYKQJ4SGRS54T","cluster":"hedgerow"}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('dba1af22-5469-eea7-97b0-2af42fd6fdc0', '01MBMTAP0CANCKCD6AKVSSN70D', 1799216257047220, 'plans/1', '{"n":1}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('dba1af22-5469-eea7-97b0-2af42fd6fdc0', '01MBMTAP0S9J0AG96VXZ7K3662', 1799216257052999, 'plans/1', '{"n":2}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('36157478-3ef3-5243-a2cf-824ece0194f9', '-', 1799216257773323, '__hedgerow/trimmed', '{"carts/":{"limit":0,"trimmed":1799216255883048,"lastTombstone":0,"erased":0},"__alarms/carts/":{"limit":0,"trimmed":1799216255913196,"lastTombstone":0,"erased":0},"__timers/carts/":{"limit":0,"trimmed":1799216255930360,"lastTombstone":0,"erased":0},"reminders/":{"limit":0,"trimmed":1799216255944440,"lastTombstone":0,"erased":0},"__alarms/reminders/":{"limit":0,"trimmed":1799216255944440,"lastTombstone":0,"erased":0},"__timers/reminders/":{"limit":0,"trimmed":1799216255944440,"lastTombstone":0,"erased":0},"versioned/":{"limit":0,"trimmed":1799216255944440,"lastTombstone":0,"erased":0},"__alarms/versioned/":{"limit":0,"trimmed":1799216255944440,"lastTombstone":0,"erased":0},"__timers/versioned/":{"limit":0,"trimmed":1799216255944440,"lastTombstone":0,"erased":0},"plans/":{"limit":0,"trimmed":1799216257047219,"lastTombstone":0,"erased":0},"__alarms/plans/":{"limit":0,"trimmed":1799216257052999,"lastTombstone":0,"erased":0},"__timers/plans/":{"limit":0,"trimmed":1799216257052999,"lastTombstone":0,"erased":0}}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '-', 1799216259026567, '__schedule/state/interrupted', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216257937,"declaredBy":"127.0.0.1:17298","progress":{"time":1799216259000,"attempt":1,"done":false},"crashes":0,"failures":0,"runs":[{"time":1799216259000,"attempt":1,"node":"writer","began":1799216259020,"token":"1799216259010800","host":"127.0.0.1:17298"}],"retries":0}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', '-', 1799216259037291, 'schedule/interrupted', '{"time":1799216259000,"attempt":1,"done":false}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '-', 1799216261058556, '__schedule/state/done', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216259044,"declaredBy":"127.0.0.1:17298","progress":{"time":1799216261000,"attempt":1,"done":true},"crashes":0,"failures":0,"runs":[{"time":1799216261000,"attempt":1,"node":"writer","began":1799216261012,"token":"1799216261005536","ended":1799216261022,"outcome":"ok"}],"lastSuccess":1799216261022}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', '-', 1799216261074601, 'schedule/done', '{"time":1799216261000,"attempt":1,"done":true}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('4219474e-8553-b08b-bb68-1725bd1d5ba5', '-', 1799216261170722, '__schedule/state/interval', '{"cron":"00 00 29 02 *","timeZone":"UTC","since":1799216261095,"declaredBy":"0.6.0","progress":{"time":1799216261095,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"masked":{"cron":"@every 6h","declaredBy":"127.0.0.1:17298"}}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('694beb3f-e3f6-491e-1fc8-a15f1eb7636b', '-', 1799216261201327, 'schedule/interval', '{"time":1799216261095,"attempt":0,"done":true}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', '-', 1799216261211717, 'schedule/paused', '{"time":1799216261124,"attempt":0,"done":true}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '-', 1799216261256477, '__schedule/state/paused', '{"cron":"30 6 * * *","timeZone":"Europe/Berlin","since":1799216261124,"declaredBy":"127.0.0.1:17298","progress":{"time":1799216261124,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"pause":{"from":1799216261254},"retryAt":253402300799000}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', '01MBMTAT5S3TKWTPM47207S5EK', 1799216261335836, 'carts/later', '{"items":["3600000"]}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('b3cf4c05-049a-8bfc-c36c-61a4f6439f58', '01MBMTAT5S3TKWTPM47207S5EK', 1799216261335837, '__alarms/carts/later', '{"at":1799219861305}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', '01MBMTAT8C6T3DZFKHGT8EJ0C9', 1799216261395295, 'carts/later', '{"items":["3600000","tea"]}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('08ae463c-f0b5-d1c0-941b-5566ce5b1192', '01MBMTAT90476688E7QP775F98', 1799216261414847, 'versioned/1', '{"__hedgerow_version":2,"items":["tea"]}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('aac8f81d-ce86-fec3-63d6-abd7d94238ba', '01MBMTAT9H8B5Z7VW2HSCRE4SV', 1799216261432169, 'carts/due', '{"items":["1"]}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMTAT9H8B5Z7VW2HSCRE4SV', 1799216261432170, '__alarms/carts/due', '{"at":1799216261427}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMTATB74CDVY74N43J108DN', 1799216261518814, '__alarms/carts/due', '{"at":1799216262798,"attempts":1,"unended":1}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMTATCY4M137Z73385ZAR86', 1799216261537071, '__alarms/carts/due', '{"at":1799216262740,"attempts":1,"error":"the shop is down"}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('efe1ff4e-e625-2a48-4664-98f30f005915', '01MBMTATDZDRM4NMPB5CBVA2SE', 1799216261569312, 'reminders/later', '{"calls":1,"firedInAttempts":[]}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('fcb9ad6c-14c4-9c29-7cd8-8699865661e2', '01MBMTATDZDRM4NMPB5CBVA2SE', 1799216261569313, '__timers/reminders/later', '{"remind":{"at":1799219861568}}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('954b7708-fc5d-8e1d-dd7e-5320876eefe9', '01MBMTATDZDRM4NMPB5CBVA2SE', 1799216261569314, '__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', '{"call":"IltJz0AXTa-kvLQdt14Fl8","reply":"MWNlYmVkOTMtZmRkMC00YjU1LTk3M2UtNGVhYWY5NzI0OGM1"}', '127.0.0.1:17298 ttl=86400000');
INSERT INTO hedgerow.logtable VALUES ('a0ad7979-b069-3d26-15da-0b9addfa164a', '-', 1799216261569315, '__hedgerow/due/ttl/__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', '{"key":"__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C","id":"01MBMTATDZDRM4NMPB5CBVA2SE","ttlMs":86400000}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('9c393fc6-814b-eae3-e9b1-0e4be420730d', '01MBMTATEQ3A6FFMXKMM2DEJ7D', 1799216261593540, '__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', '{"call":"YxBL3WlMudvuwgmrsChG6i","code":"in_the_past","text":"db569c2a-4a5e-48f6-9671-c85373f02dfb"}', '127.0.0.1:17298 ttl=86400000');
INSERT INTO hedgerow.logtable VALUES ('8f235999-25de-0101-9fd4-0f005f3c0725', '-', 1799216261593541, '__hedgerow/due/ttl/__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', '{"key":"__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a","id":"01MBMTATEQ3A6FFMXKMM2DEJ7D","ttlMs":86400000}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', '01MBMTAVBBCW2PQY55AGGNK2MZ', 1799216262524557, 'ending/ephemeral', 'v', '127.0.0.1:17298 ephemeral');
INSERT INTO hedgerow.logtable VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '-', 1799216262524558, '__hedgerow/due/ephemeral/ending/ephemeral', '{"key":"ending/ephemeral","id":"01MBMTAVBBCW2PQY55AGGNK2MZ","fence":{"name":"hedgerow/ephemeral/127.0.0.1:17298/01MBMTAVBCFSGQ9AR9QTE763AP","token":1799216262519531}}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', '01MBMTAVC718PENZYKG1A7GKGP', 1799216262543304, 'ending/ttl', 'v', '127.0.0.1:17298 ttl=3000');
INSERT INTO hedgerow.logtable VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '-', 1799216262543305, '__hedgerow/due/ttl/ending/ttl', '{"key":"ending/ttl","id":"01MBMTAVC718PENZYKG1A7GKGP","ttlMs":3000}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('cef94f0b-00c1-0569-523f-41310e206615', '01MBMTATFP0FMKBAD4K510430N', 1799216261626835, 'reminders/due', '{"calls":1,"firedInAttempts":[]}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMTATFP0FMKBAD4K510430N', 1799216261626836, '__timers/reminders/due', '{"remind":{"at":1799216261623}}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMTATGB2QFJE9S3FK7VYVCJ', 1799216261646166, '__timers/reminders/due', '{"remind":{"at":1799216262952,"attempts":1,"unended":1}}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMTATGFFE67SQYSEQJ8B3Z4', 1799216261660917, '__timers/reminders/due', '{"remind":{"at":1799216262976,"attempts":1,"error":"the mail server is down"}}', '127.0.0.1:17298');
INSERT INTO hedgerow.logtable_keys VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', 'keys/history', 1799216255781003, '2', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('0f787827-4950-f34d-ee23-78cd61249669', 'keys/register', 1799216255861717, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', 1799216255868623, '01MBMTAMVTD6JS8011977TXHDY', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', 'keys/deleted', 1799216255889121, '01MBMTAMWD0RP298EFWGF4KQ1Y', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', 'keys/purged', 1799216255913195, '01MBMTAMX25SHD7YDS5P2VSR1T', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '__hedgerow/due/purge/keys/purged', 1799216255913196, '01MBMTAMX34ADN8FHR0ZSV2A46', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', 'keys/new', 1799216255930359, '01MBMTAMXN5ZT92XEF49C0ZKQ7', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', 'keys/moved', 1799216255930360, '01MBMTAMXN5ZT92XEF49C0ZKQ7', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('de4530ce-3825-535e-c487-da369b06f470', '__hedgerow/due/ttl/keys/lasting', 1799216255944440, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', 'keys/lasting', 1799216255944439, '01MBMTAMXXB54RJ76VYCQ4C70C', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', '__hedge/semaphore/exports', 1799216256047698, '', NULL);
INSERT INTO hedgerow.logtable_keys VALUES ('dba1af22-5469-eea7-97b0-2af42fd6fdc0', 'plans/1', 1799216257052999, '01MBMTAP0S9J0AG96VXZ7K3662', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('36157478-3ef3-5243-a2cf-824ece0194f9', '__hedgerow/trimmed', 1799216257773323, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '__schedule/state/interrupted', 1799216259026567, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', 'schedule/interrupted', 1799216259037291, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '__schedule/state/done', 1799216261058556, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', 'schedule/done', 1799216261074601, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('4219474e-8553-b08b-bb68-1725bd1d5ba5', '__schedule/state/interval', 1799216261170722, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('694beb3f-e3f6-491e-1fc8-a15f1eb7636b', 'schedule/interval', 1799216261201327, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', 'schedule/paused', 1799216261211717, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '__schedule/state/paused', 1799216261256477, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('b3cf4c05-049a-8bfc-c36c-61a4f6439f58', '__alarms/carts/later', 1799216261335837, '01MBMTAT5S3TKWTPM47207S5EK', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', 'carts/later', 1799216261395295, '01MBMTAT8C6T3DZFKHGT8EJ0C9', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('08ae463c-f0b5-d1c0-941b-5566ce5b1192', 'versioned/1', 1799216261414847, '01MBMTAT90476688E7QP775F98', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('aac8f81d-ce86-fec3-63d6-abd7d94238ba', 'carts/due', 1799216261432169, '01MBMTAT9H8B5Z7VW2HSCRE4SV', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '__alarms/carts/due', 1799216261537071, '01MBMTATCY4M137Z73385ZAR86', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('954b7708-fc5d-8e1d-dd7e-5320876eefe9', '__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', 1799216261569314, '01MBMTATDZDRM4NMPB5CBVA2SE', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('a0ad7979-b069-3d26-15da-0b9addfa164a', '__hedgerow/due/ttl/__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', 1799216261569315, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('efe1ff4e-e625-2a48-4664-98f30f005915', 'reminders/later', 1799216261569312, '01MBMTATDZDRM4NMPB5CBVA2SE', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('fcb9ad6c-14c4-9c29-7cd8-8699865661e2', '__timers/reminders/later', 1799216261569313, '01MBMTATDZDRM4NMPB5CBVA2SE', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('8f235999-25de-0101-9fd4-0f005f3c0725', '__hedgerow/due/ttl/__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', 1799216261593541, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('9c393fc6-814b-eae3-e9b1-0e4be420730d', '__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', 1799216261593540, '01MBMTATEQ3A6FFMXKMM2DEJ7D', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('cef94f0b-00c1-0569-523f-41310e206615', 'reminders/due', 1799216261626835, '01MBMTATFP0FMKBAD4K510430N', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '__timers/reminders/due', 1799216261660917, '01MBMTATGFFE67SQYSEQJ8B3Z4', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '__hedgerow/due/ephemeral/ending/ephemeral', 1799216262524558, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', 'ending/ephemeral', 1799216262524557, '01MBMTAVBBCW2PQY55AGGNK2MZ', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', 'ending/ttl', 1799216262543304, '01MBMTAVC718PENZYKG1A7GKGP', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '__hedgerow/due/ttl/ending/ttl', 1799216262543305, '-', 'limit=');
SELECT pg_catalog.setval('hedgerow.logtable_clock', 1799216262543305, true);
ALTER TABLE ONLY hedgerow.locktable_last
    ADD CONSTRAINT locktable_last_pkey PRIMARY KEY (name);
ALTER TABLE ONLY hedgerow.locktable
    ADD CONSTRAINT locktable_pkey PRIMARY KEY (name);
ALTER TABLE ONLY hedgerow.logtable_keys
    ADD CONSTRAINT logtable_keys_pkey PRIMARY KEY (hash);
ALTER TABLE ONLY hedgerow.logtable
    ADD CONSTRAINT logtable_pkey PRIMARY KEY (id, hash);
CREATE UNIQUE INDEX locktable_fence ON hedgerow.locktable USING btree (name, token);
CREATE INDEX logtable_by_key ON hedgerow.logtable_keys USING btree ("left"(key, 600) COLLATE "C", hash);
CREATE INDEX logtable_by_time ON hedgerow.logtable USING btree (hash, "timestamp");
CREATE INDEX logtable_order ON hedgerow.logtable USING btree ("timestamp") WHERE ((NOT starts_with(key, '__hedge/semaphore/'::text)) AND (NOT starts_with(key, '__caller='::text)));
CREATE TRIGGER stamp BEFORE INSERT ON hedgerow.logtable_keys FOR EACH ROW WHEN (((new.expected IS DISTINCT FROM 'limit='::text) AND (new.newest_id <> ''::text))) EXECUTE FUNCTION hedgerow.logtable_stamp();
REVOKE ALL ON FUNCTION hedgerow.logtable_stamp() FROM PUBLIC;

-- {"commit":"18001a7e6","writtenAt":1799216004916,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:18198","timestamp":1799215987902143,"version":"2"},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:18198","timestamp":1799215987865215,"version":"1"}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:18198","timestamp":1799215988041768,"version":"-@1799215988041768"}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMT2FB9BTY1JG0QEA2X2D4R","value":"","leader":"127.0.0.1:18198","timestamp":1799215988135826,"version":"01MBMT2FB9BTY1JG0QEA2X2D4R"}],"keys/deleted":[{"key":"keys/deleted","id":"01MBMT2FH13MWFS66JDRT0GEVH","value":"","leader":"127.0.0.1:18198","timestamp":1799215988268208,"version":"01MBMT2FH13MWFS66JDRT0GEVH","deleted":true},{"key":"keys/deleted","id":"01MBMT2FDZBB6ATV8PZP34P3BK","value":"v","leader":"127.0.0.1:18198","timestamp":1799215988230760,"version":"01MBMT2FDZBB6ATV8PZP34P3BK"}],"keys/purged":[{"key":"keys/purged","id":"01MBMT2FHGECZ7V2SP0ZGWK8XJ","value":"","leader":"127.0.0.1:18198","timestamp":1799215988290974,"version":"01MBMT2FHGECZ7V2SP0ZGWK8XJ","deleted":true}],"keys/moved":[{"key":"keys/moved","id":"01MBMT2FJJ0MVM1ZSABQV0PPQC","value":"","leader":"127.0.0.1:18198","timestamp":1799215988308950,"version":"01MBMT2FJJ0MVM1ZSABQV0PPQC","deleted":true},{"key":"keys/moved","id":"01MBMT2FGYDCN4PYANNTVFSFVH","value":"v","leader":"127.0.0.1:18198","timestamp":1799215988256239,"version":"01MBMT2FGYDCN4PYANNTVFSFVH"}],"keys/new":[{"key":"keys/new","id":"01MBMT2FJJ0MVM1ZSABQV0PPQC","value":"v","leader":"127.0.0.1:18198","timestamp":1799215988308949,"version":"01MBMT2FJJ0MVM1ZSABQV0PPQC"}],"keys/lasting":[{"key":"keys/lasting","id":"01MBMT2FJS9NKFQN5X199RG1NN","value":"v","leader":"127.0.0.1:18198","timestamp":1799215988322704,"version":"01MBMT2FJS9NKFQN5X199RG1NN","ttlMs":3600000}],"plans/1":[{"key":"plans/1","id":"01MBMT2GZHDDT7C175BGJP0M60","value":"{\"n\":2}","leader":"127.0.0.1:18198","timestamp":1799215989747237,"version":"01MBMT2GZHDDT7C175BGJP0M60"},{"key":"plans/1","id":"01MBMT2GZ3BV5JA4XMNVFZCKN8","value":"{\"n\":1}","leader":"127.0.0.1:18198","timestamp":1799215989735385,"version":"01MBMT2GZ3BV5JA4XMNVFZCKN8"}]},"lockToken":"1799215988463493","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799215988148283"},"callIds":{"rejected":"67818b1c-1468-49d1-9c7b-ed0282b263cc","stopped":"9c91bf6f-948c-49c8-a6aa-5d468ae601ab"},"interruptedTime":"2027-01-06T06:13:20.000Z","runs":[{"time":"2027-01-06T06:13:22.000Z","began":"2027-01-06T06:13:22.014Z","ended":"2027-01-06T06:13:22.039Z","attempt":1,"node":"writer","outcome":"ok","error":null,"manual":false}],"schedules":[{"name":"done","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interrupted","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interval","cron":"@every 6h","timeZone":"UTC","pausedAt":null},{"name":"paused","cron":"30 6 * * *","timeZone":"Europe/Berlin","pausedAt":"2027-01-06T06:13:22.346Z"}],"alarmTime":"2027-01-06T07:13:22.558Z","reply":"c3b4c17b-e08b-4192-bc0d-c1760a7347db","rejection":"in_the_past: 1d5caa30-6114-46f4-a4ce-daceb002bd50","namedAlarmTime":"2027-01-06T07:13:22.788Z"},"exported":"{\"format\":\"hedgerow-keys\",\"version\":1,\"time\":\"2027-01-06T06:13:24.117Z\",\"statePrefixes\":[\"accounts/\",\"carts/\",\"plans/\",\"reminders/\",\"versioned/\"],\"keepHistoryMs\":{\"plans/\":2592000000}}\n{\"key\":\"__alarms/carts/due\",\"value\":\"{\\\"at\\\":1799216006295,\\\"attempts\\\":2,\\\"error\\\":\\\"the shop is down\\\"}\"}\n{\"key\":\"__alarms/carts/later\",\"value\":\"{\\\"at\\\":1799219602558}\"}\n{\"key\":\"__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C\",\"value\":\"{\\\"call\\\":\\\"IltJz0AXTa-kvLQdt14Fl8\\\",\\\"reply\\\":\\\"YzNiNGMxN2ItZTA4Yi00MTkyLWJjMGQtYzE3NjBhNzM0N2Ri\\\"}\",\"ttlMs\":86398684}\n{\"key\":\"__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a\",\"value\":\"{\\\"call\\\":\\\"YxBL3WlMudvuwgmrsChG6i\\\",\\\"code\\\":\\\"in_the_past\\\",\\\"text\\\":\\\"1d5caa30-6114-46f4-a4ce-daceb002bd50\\\"}\",\"ttlMs\":86398716}\n{\"key\":\"__timers/reminders/due\",\"value\":\"{\\\"remind\\\":{\\\"at\\\":1799216006661,\\\"attempts\\\":2,\\\"error\\\":\\\"the mail server is down\\\"}}\"}\n{\"key\":\"__timers/reminders/later\",\"value\":\"{\\\"remind\\\":{\\\"at\\\":1799219602788}}\"}\n{\"key\":\"accounts/rejected\",\"value\":\"{\\\"paid\\\":[3]}\"}\n{\"key\":\"carts/due\",\"value\":\"{\\\"items\\\":[\\\"1\\\"]}\"}\n{\"key\":\"carts/later\",\"value\":\"{\\\"items\\\":[\\\"3600000\\\",\\\"tea\\\"]}\"}\n{\"key\":\"grüße/🦔 \\\"'\\\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\",\"value\":\"\"}\n{\"key\":\"keys/history\",\"value\":\"two\\nlines of \\\"€\\\"\"}\n{\"key\":\"keys/lasting\",\"value\":\"v\",\"ttlMs\":3584206}\n{\"key\":\"keys/new\",\"value\":\"v\"}\n{\"key\":\"keys/register\",\"value\":\"newer\"}\n{\"key\":\"plans/1\",\"value\":\"{\\\"n\\\":2}\"}\n{\"key\":\"reminders/due\",\"value\":\"{\\\"calls\\\":1,\\\"firedInAttempts\\\":[]}\"}\n{\"key\":\"reminders/later\",\"value\":\"{\\\"calls\\\":1,\\\"firedInAttempts\\\":[]}\"}\n{\"key\":\"schedule/done\",\"value\":\"{\\\"time\\\":1799216002000,\\\"attempt\\\":1,\\\"done\\\":true}\"}\n{\"key\":\"schedule/interrupted\",\"value\":\"{\\\"time\\\":1799216000000,\\\"attempt\\\":1,\\\"done\\\":false}\"}\n{\"key\":\"schedule/interval\",\"value\":\"{\\\"time\\\":1799216002110,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"key\":\"schedule/paused\",\"value\":\"{\\\"time\\\":1799216002155,\\\"attempt\\\":0,\\\"done\\\":true}\"}\n{\"key\":\"versioned/1\",\"value\":\"{\\\"__hedgerow_version\\\":2,\\\"items\\\":[\\\"tea\\\"]}\"}\n{\"end\":true,\"count\":22}\n"}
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
CREATE FUNCTION hedgerow.queue(key text, message text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
  DECLARE
    actor_prefix CONSTANT text := 'accounts/';
    call_id uuid := gen_random_uuid();
  BEGIN
    IF key IS NULL OR message IS NULL THEN
      RAISE invalid_parameter_value USING MESSAGE = 'hedgerow: the key or the message of a queued call is NULL: give both';
    END IF;
    IF NOT starts_with(key COLLATE "C", actor_prefix) THEN
      RAISE invalid_parameter_value USING MESSAGE = concat('hedgerow: the key ', to_json(left(key, 100)), ' does not begin with ',
        to_json(actor_prefix), ': give the whole key first and then the message, or call the function of its prefix');
    END IF;
    IF key COLLATE "C" = actor_prefix THEN
      RAISE invalid_parameter_value USING MESSAGE = 'hedgerow: the key of a queued call is only the prefix: append the id of the actor';
    END IF;
    IF octet_length(key) > 900 THEN
      RAISE program_limit_exceeded USING MESSAGE = concat('hedgerow: the key of a queued call has ', octet_length(key),
        ' bytes, and the limit is 900: give the actor a shorter id');
    END IF;
    IF octet_length(message) > 65536 THEN
      RAISE program_limit_exceeded USING MESSAGE = concat('hedgerow: the message of a queued call has ', octet_length(message),
        ' bytes, and the limit is 65536: keep the data in your own table, and pass its id');
    END IF;
    BEGIN
      PERFORM message::json;
    EXCEPTION WHEN data_exception OR statement_too_complex THEN
      RAISE invalid_parameter_value USING MESSAGE =
        'hedgerow: the message of a queued call is not valid JSON: give a text such as {"method":"start","args":[]}';
    END;
    IF nextval('hedgerow.logtable_inbox_seq_seq') < (extract(epoch FROM clock_timestamp()) * 1000000)::bigint - 60000000 THEN
      DECLARE
        latest bigint;
      BEGIN
        PERFORM pg_advisory_xact_lock(1212434258, 'hedgerow.logtable_inbox_seq_seq'::regclass::oid::integer);
        latest := nextval('hedgerow.logtable_inbox_seq_seq');
        IF latest < (extract(epoch FROM clock_timestamp()) * 1000000)::bigint - 60000000 THEN
          PERFORM setval('hedgerow.logtable_inbox_seq_seq', greatest((extract(epoch FROM clock_timestamp()) * 1000000)::bigint,
            CASE WHEN latest < 1125899906842624 THEN (SELECT max(seq) FROM hedgerow."logtable_inbox") END));
        END IF;
        RAISE SQLSTATE 'HG000';
      EXCEPTION WHEN SQLSTATE 'HG000' THEN
      END;
    END IF;
    INSERT INTO hedgerow."logtable_inbox" (id, key, message) VALUES (call_id, replace(key COLLATE "C", chr(1), chr(1) || chr(2)), message);
    RETURN call_id;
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
CREATE TABLE hedgerow.logtable_inbox (
    id uuid DEFAULT gen_random_uuid() NOT NULL,
    seq bigint NOT NULL,
    xid xid8 DEFAULT pg_current_xact_id() NOT NULL,
    key text NOT NULL COLLATE pg_catalog."C",
    message text NOT NULL,
    queued_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    unended integer DEFAULT 0 NOT NULL,
    due_at timestamp with time zone,
    stopped boolean DEFAULT false NOT NULL,
    rejected boolean DEFAULT false NOT NULL,
    ended_at timestamp with time zone,
    error text
)
WITH (fillfactor='70', vacuum_truncate='false');
ALTER TABLE hedgerow.logtable_inbox ALTER COLUMN seq ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME hedgerow.logtable_inbox_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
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
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/setting/database', 0, 0, '', 0, '01MBMT2ESC6234SNPAE7GQK967');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/setting/shards/hedgerow', 0, 0, '', 0, '13 rendezvous');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/0', 1799215988148207, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/1', 1799215988148263, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/10', 1799215988148283, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/11', 1799215988148288, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/12', 1799215988148302, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/2', 1799215988148307, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/3', 1799215988148311, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/4', 1799215988148314, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/5', 1799215988148318, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/6', 1799215988148322, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/7', 1799215988148326, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/8', 1799215988148330, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/shard/hedgerow/9', 1799215988148333, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26');
INSERT INTO hedgerow.locktable VALUES ('jobs', 1799215988463493, 2824747481894027, '00000001', 4000, '127.0.0.1:18198');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/session/hedgerow/01MBMT2EZM3HS0PRY2XQESSF26', 0, 14, '00000001', 0, '{"address":"127.0.0.1:18198","endpoint":"127.0.0.1:18198","incarnation":1799215987063,"missing":[],"revision":1}');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/setting/state-prefixes/hedgerow', 0, 0, '', 0, '["accounts/","carts/","plans/","reminders/","versioned/"]');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/lockname/hedgerow', 1799215987746446, 13, '00000001', 4000, '127.0.0.1:18198');
INSERT INTO hedgerow.locktable VALUES ('hedge/spindle/setting/state-history/hedgerow', 0, 0, '', 0, '{"plans/":2592000000}');
INSERT INTO hedgerow.locktable VALUES ('schedule/done', 1799216002007230, 0, '00000001', 9000, '127.0.0.1:18198');
INSERT INTO hedgerow.locktable VALUES ('schedule/interval', 1799216002145812, 0, '00000001', 9000, '127.0.0.1:18198');
INSERT INTO hedgerow.locktable VALUES ('schedule/paused', 1799216002336448, 0, '00000001', 9000, '127.0.0.1:18198');
INSERT INTO hedgerow.locktable VALUES ('schedule/interrupted', 1799216000007705, 4392112139536021, '00000001', 9000, '127.0.0.1:18198');
INSERT INTO hedgerow.locktable VALUES ('hedgerow/ephemeral/127.0.0.1:18198/01MBMT2ZAZ73ZQ0XPZXAJQJ4FP', 1799216004468865, 2750864613365927, '00000001', 4000, '127.0.0.1:18198');
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/generation/01MBMT2EPB729AH8VFVH49KBQB', 1799215987471248);
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/lockname/hedgerow', 1799215987746446);
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/generation/01MBMT2EPZ6EF25HFQVZ0XPJMG', 1799215987823321);
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/generation/01MBMT2EPZ6EF47ZYRF781S088', 1799215988411999);
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/generation/01MBMT2EPT0ZV2JTD6B6QDKHN7', 1799215988447026);
INSERT INTO hedgerow.locktable_last VALUES ('jobs', 1799215988463493);
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/generation/01MBMT2EPE1MR1WZKGKN0JQDWE', 1799215998349084);
INSERT INTO hedgerow.locktable_last VALUES ('hedge/spindle/generation/01MBMT2EPZ6EF3BTGF4QBRQPP9', 1799215998888436);
INSERT INTO hedgerow.locktable_last VALUES ('schedule/interrupted', 1799216000007705);
INSERT INTO hedgerow.locktable_last VALUES ('schedule/done', 1799216002007230);
INSERT INTO hedgerow.locktable_last VALUES ('schedule/interval', 1799216002145812);
INSERT INTO hedgerow.locktable_last VALUES ('schedule/paused', 1799216002336448);
INSERT INTO hedgerow.locktable_last VALUES ('hedgerow/ephemeral/127.0.0.1:18198/01MBMT2ZAZ73ZQ0XPZXAJQJ4FP', 1799216004468865);
INSERT INTO hedgerow.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '1', 1799215987865215, 'keys/history', 'first', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '2', 1799215987902143, 'keys/history', 'two
lines of "€"', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('0f787827-4950-f34d-ee23-78cd61249669', '-', 1799215988041768, 'keys/register', 'newer', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', '01MBMT2FB9BTY1JG0QEA2X2D4R', 1799215988135826, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMT2FDZBB6ATV8PZP34P3BK', 1799215988230760, 'keys/deleted', 'v', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMT2FGA9S2SE1GF7SJ678HV', 1799215988250132, 'keys/purged', 'v', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMT2FGYDCN4PYANNTVFSFVH', 1799215988256239, 'keys/moved', 'v', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', '01MBMT2FH13MWFS66JDRT0GEVH', 1799215988268208, 'keys/deleted', '', '127.0.0.1:18198 deleted');
INSERT INTO hedgerow.logtable VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', '01MBMT2FHGECZ7V2SP0ZGWK8XJ', 1799215988290974, 'keys/purged', '', '127.0.0.1:18198 purged');
INSERT INTO hedgerow.logtable VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '01MBMT2FHHAV58EMBM3MV17EPC', 1799215988290975, '__hedgerow/due/purge/keys/purged', '{"key":"keys/purged","id":"01MBMT2FHGECZ7V2SP0ZGWK8XJ"}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', '01MBMT2FJJ0MVM1ZSABQV0PPQC', 1799215988308949, 'keys/new', 'v', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', '01MBMT2FJJ0MVM1ZSABQV0PPQC', 1799215988308950, 'keys/moved', '', '127.0.0.1:18198 deleted');
INSERT INTO hedgerow.logtable VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', '01MBMT2FJS9NKFQN5X199RG1NN', 1799215988322704, 'keys/lasting', 'v', '127.0.0.1:18198 ttl=3600000');
INSERT INTO hedgerow.logtable VALUES ('de4530ce-3825-535e-c487-da369b06f470', '-', 1799215988322705, '__hedgerow/due/ttl/keys/lasting', '{"key":"keys/lasting","id":"01MBMT2FJS9NKFQN5X199RG1NN","ttlMs":3600000}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', 'limit=1', 1799215988427249, '__hedge/semaphore/exports', 'delete-on-empty', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('31ed1e2b-6d6a-ba70-2f55-21adf41f608d', '__hedge/semaphore/exports', 1799215988427250, '__caller=127.0.0.1:18198', '{"owner":"127.0.0.1:18198","holder":"127.0.0.1:18198","incarnation":1799215987063,"grant":"01MBMT2FMHFQ6HE5SPF97QG4K7","cluster":"hedgerow"}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('dba1af22-5469-eea7-97b0-2af42fd6fdc0', '01MBMT2GZ3BV5JA4XMNVFZCKN8', 1799215989735385, 'plans/1', '{"n":1}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('dba1af22-5469-eea7-97b0-2af42fd6fdc0', '01MBMT2GZHDDT7C175BGJP0M60', 1799215989747237, 'plans/1', '{"n":2}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('36157478-3ef3-5243-a2cf-824ece0194f9', '-', 1799215989941457, '__hedgerow/trimmed', '{"accounts/":{"limit":0,"trimmed":1799215988041768,"lastTombstone":0,"erased":0},"__alarms/accounts/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"__timers/accounts/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"carts/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"__alarms/carts/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"__timers/carts/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"reminders/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"__alarms/reminders/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"__timers/reminders/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"versioned/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"__alarms/versioned/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"__timers/versioned/":{"limit":0,"trimmed":1799215988135826,"lastTombstone":0,"erased":0},"plans/":{"limit":0,"trimmed":1799215989735384,"lastTombstone":0,"erased":0},"__alarms/plans/":{"limit":0,"trimmed":1799215989747237,"lastTombstone":0,"erased":0},"__timers/plans/":{"limit":0,"trimmed":1799215989747237,"lastTombstone":0,"erased":0}}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('777539ca-fc58-4a10-a0ec-e5481ff86d2d', '01MBMT2SWE8AMHT0A86ZX1DXMC', 1799215998912207, 'accounts/rejected', '{"paid":[3]}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '-', 1799216000017569, '__schedule/state/interrupted', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799215999011,"declaredBy":"127.0.0.1:18198","progress":{"time":1799216000000,"attempt":1,"done":false},"crashes":0,"failures":0,"runs":[{"time":1799216000000,"attempt":1,"node":"writer","began":1799216000015,"token":"1799216000007705","host":"127.0.0.1:18198"}],"clusters":[{"name":"hedgerow","missed":0}],"retries":0}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', '-', 1799216000028524, 'schedule/interrupted', '{"time":1799216000000,"attempt":1,"done":false}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '-', 1799216002070827, '__schedule/state/done', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216000036,"declaredBy":"127.0.0.1:18198","progress":{"time":1799216002000,"attempt":1,"done":true},"crashes":0,"failures":0,"runs":[{"time":1799216002000,"attempt":1,"node":"writer","began":1799216002014,"token":"1799216002007230","ended":1799216002039,"outcome":"ok"}],"clusters":[{"name":"hedgerow","missed":0}],"lastSuccess":1799216002039}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', '-', 1799216002076151, 'schedule/done', '{"time":1799216002000,"attempt":1,"done":true}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('4219474e-8553-b08b-bb68-1725bd1d5ba5', '-', 1799216002197495, '__schedule/state/interval', '{"cron":"00 00 29 02 *","timeZone":"UTC","since":1799216002110,"declaredBy":"0.6.0","progress":{"time":1799216002110,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"clusters":[{"name":"hedgerow","missed":0}],"masked":{"cron":"@every 6h","declaredBy":"127.0.0.1:18198"}}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('694beb3f-e3f6-491e-1fc8-a15f1eb7636b', '-', 1799216002214685, 'schedule/interval', '{"time":1799216002110,"attempt":0,"done":true}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', '-', 1799216002265259, 'schedule/paused', '{"time":1799216002155,"attempt":0,"done":true}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '-', 1799216002369209, '__schedule/state/paused', '{"cron":"30 6 * * *","timeZone":"Europe/Berlin","since":1799216002155,"declaredBy":"127.0.0.1:18198","progress":{"time":1799216002155,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"clusters":[{"name":"hedgerow","missed":0}],"pause":{"from":1799216002346},"retryAt":253402300799000}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', '01MBMT2XFXDKWER62SFQ18M12X', 1799216002582170, 'carts/later', '{"items":["3600000"]}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('b3cf4c05-049a-8bfc-c36c-61a4f6439f58', '01MBMT2XFXDKWER62SFQ18M12X', 1799216002582171, '__alarms/carts/later', '{"at":1799219602558}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', '01MBMT2XHS21WHJN0JGBWWB4X8', 1799216002628846, 'carts/later', '{"items":["3600000","tea"]}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('08ae463c-f0b5-d1c0-941b-5566ce5b1192', '01MBMT2XK983E8NCPCWB6W7MJ7', 1799216002667102, 'versioned/1', '{"__hedgerow_version":2,"items":["tea"]}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('aac8f81d-ce86-fec3-63d6-abd7d94238ba', '01MBMT2XKT3H78WYCM84V2VM5X', 1799216002686533, 'carts/due', '{"items":["1"]}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT2XKT3H78WYCM84V2VM5X', 1799216002686534, '__alarms/carts/due', '{"at":1799216002683}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT2XNB7AJDBRD94GR3PENF', 1799216002745730, '__alarms/carts/due', '{"at":1799216004169,"attempts":1,"unended":1}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT2XNZ3Y1C5KT3G2NMMKFS', 1799216002758416, '__alarms/carts/due', '{"at":1799216003830,"attempts":1,"error":"the shop is down"}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('efe1ff4e-e625-2a48-4664-98f30f005915', '01MBMT2XQ673F4GT4BTTJN578Q', 1799216002800424, 'reminders/later', '{"calls":1,"firedInAttempts":[]}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('fcb9ad6c-14c4-9c29-7cd8-8699865661e2', '01MBMT2XQ673F4GT4BTTJN578Q', 1799216002800425, '__timers/reminders/later', '{"remind":{"at":1799219602788}}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('954b7708-fc5d-8e1d-dd7e-5320876eefe9', '01MBMT2XQ673F4GT4BTTJN578Q', 1799216002800426, '__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', '{"call":"IltJz0AXTa-kvLQdt14Fl8","reply":"YzNiNGMxN2ItZTA4Yi00MTkyLWJjMGQtYzE3NjBhNzM0N2Ri"}', '127.0.0.1:18198 ttl=86400000');
INSERT INTO hedgerow.logtable VALUES ('a0ad7979-b069-3d26-15da-0b9addfa164a', '-', 1799216002800427, '__hedgerow/due/ttl/__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', '{"key":"__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C","id":"01MBMT2XQ673F4GT4BTTJN578Q","ttlMs":86400000}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('9c393fc6-814b-eae3-e9b1-0e4be420730d', '01MBMT2XR40850PYKAXJ5ZF4XW', 1799216002832971, '__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', '{"call":"YxBL3WlMudvuwgmrsChG6i","code":"in_the_past","text":"1d5caa30-6114-46f4-a4ce-daceb002bd50"}', '127.0.0.1:18198 ttl=86400000');
INSERT INTO hedgerow.logtable VALUES ('8f235999-25de-0101-9fd4-0f005f3c0725', '-', 1799216002832972, '__hedgerow/due/ttl/__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', '{"key":"__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a","id":"01MBMT2XR40850PYKAXJ5ZF4XW","ttlMs":86400000}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('cef94f0b-00c1-0569-523f-41310e206615', '01MBMT2XT35GSB0GYY27B7KM64', 1799216002894169, 'reminders/due', '{"calls":1,"firedInAttempts":[]}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMT2XT35GSB0GYY27B7KM64', 1799216002894170, '__timers/reminders/due', '{"remind":{"at":1799216002884}}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMT2XTM1MWB09BEF38KNKX8', 1799216002902967, '__timers/reminders/due', '{"remind":{"at":1799216004377,"attempts":1,"unended":1}}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMT2XTXAS5XA896HXDHJ0D4', 1799216002917984, '__timers/reminders/due', '{"remind":{"at":1799216004025,"attempts":1,"error":"the mail server is down"}}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT2YR8FSK4HGTMF0DDBKN0', 1799216003850401, '__alarms/carts/due', '{"error":"the shop is down","at":1799216006087,"attempts":2,"unended":1}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMT2YZT482J5YW8FPWAFXC1', 1799216004110559, '__timers/reminders/due', '{"remind":{"at":1799216006661,"attempts":2,"error":"the mail server is down"}}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '01MBMT2YS7EVGG0WEYACT1DKHB', 1799216003892782, '__alarms/carts/due', '{"at":1799216006295,"attempts":2,"error":"the shop is down"}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '01MBMT2YZGFTFEBRA2XXQZXMJX', 1799216004082599, '__timers/reminders/due', '{"remind":{"error":"the mail server is down","at":1799216006980,"attempts":2,"unended":1}}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', '01MBMT2ZAS5FP445RTEB46C0MK', 1799216004473021, 'ending/ephemeral', 'v', '127.0.0.1:18198 ephemeral');
INSERT INTO hedgerow.logtable VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '-', 1799216004473022, '__hedgerow/due/ephemeral/ending/ephemeral', '{"key":"ending/ephemeral","id":"01MBMT2ZAS5FP445RTEB46C0MK","fence":{"name":"hedgerow/ephemeral/127.0.0.1:18198/01MBMT2ZAZ73ZQ0XPZXAJQJ4FP","token":1799216004468865}}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', '01MBMT2ZBZ337JCQ4ER97QVBZ2', 1799216004493757, 'ending/ttl', 'v', '127.0.0.1:18198 ttl=3000');
INSERT INTO hedgerow.logtable VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '-', 1799216004493758, '__hedgerow/due/ttl/ending/ttl', '{"key":"ending/ttl","id":"01MBMT2ZBZ337JCQ4ER97QVBZ2","ttlMs":3000}', '127.0.0.1:18198');
INSERT INTO hedgerow.logtable_inbox VALUES ('a84b556b-1092-497c-8ed6-a1f941bbfbe8', 1799215991212947, '785', 'accounts/stopped', '{"method":"pay","args":[3]}', '2027-01-06 06:13:11.411682+00', 0, 0, NULL, false, false, NULL, NULL);
INSERT INTO hedgerow.logtable_inbox VALUES ('6197be72-a599-4d8f-ba28-dfb2ee9f63f6', 1799215991212949, '786', 'accounts/failing', '{"method":"pay","args":[3]}', '2027-01-06 06:13:11.428732+00', 0, 0, NULL, false, false, NULL, NULL);
INSERT INTO hedgerow.logtable_inbox VALUES ('f969d3de-7ce8-421d-9a4f-e75fc7ace1dc', 1799215991212951, '787', 'accounts/resting', '{"method":"pay","args":[3]}', '2027-01-06 06:13:11.454985+00', 0, 0, NULL, false, false, NULL, NULL);
INSERT INTO hedgerow.logtable_inbox VALUES ('67818b1c-1468-49d1-9c7b-ed0282b263cc', 1799215991212937, '780', 'accounts/rejected', '{"method":"pay","args":[1]}', '2027-01-06 06:13:11.235398+00', 0, 0, NULL, false, true, '2027-01-06 06:13:18.836687+00', 'too_low: pay more');
INSERT INTO hedgerow.logtable_inbox VALUES ('7f8119cb-c306-41bb-bb2e-0760782d31f0', 1799215991212943, '783', 'accounts/resting', '{"method":"refund","args":[2]}', '2027-01-06 06:13:11.330991+00', 0, 0, '1970-01-01 00:00:00+00', false, false, NULL, 'hedgerow.unknown_method: no method "refund": there are pay');
INSERT INTO hedgerow.logtable_inbox VALUES ('9c91bf6f-948c-49c8-a6aa-5d468ae601ab', 1799215991212939, '781', 'accounts/stopped', '{"method":"pay","args":[2]}', '2027-01-06 06:13:11.273569+00', 1, 0, '2027-01-06 06:13:20.100687+00', true, false, NULL, 'the bank is down');
INSERT INTO hedgerow.logtable_inbox VALUES ('68b4f65b-2c91-44b0-b2bc-e0a5573c497e', 1799215991212941, '782', 'accounts/failing', '{"method":"pay","args":[2]}', '2027-01-06 06:13:11.308421+00', 3, 0, '2027-01-06 06:13:27.687257+00', false, false, NULL, 'the bank is down');
INSERT INTO hedgerow.logtable_keys VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', 'keys/history', 1799215987902143, '2', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('0f787827-4950-f34d-ee23-78cd61249669', 'keys/register', 1799215988041768, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', 1799215988135826, '01MBMT2FB9BTY1JG0QEA2X2D4R', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('8df9c6c2-b6db-7c45-ab87-186e225fb080', 'keys/deleted', 1799215988268208, '01MBMT2FH13MWFS66JDRT0GEVH', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('60c0a762-b55e-0389-8e8d-a7496dc68e17', 'keys/purged', 1799215988290974, '01MBMT2FHGECZ7V2SP0ZGWK8XJ', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('a4553d82-6b0c-3e3d-abbd-5af77257fa68', '__hedgerow/due/purge/keys/purged', 1799215988290975, '01MBMT2FHHAV58EMBM3MV17EPC', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('2a113b20-20ea-25e6-2c97-c61f51bf2204', 'keys/new', 1799215988308949, '01MBMT2FJJ0MVM1ZSABQV0PPQC', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('b16593d8-9f20-a8d1-0f29-3ffe2dbfcbc6', 'keys/moved', 1799215988308950, '01MBMT2FJJ0MVM1ZSABQV0PPQC', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('de4530ce-3825-535e-c487-da369b06f470', '__hedgerow/due/ttl/keys/lasting', 1799215988322705, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('ea066cf5-72f0-75bb-2bf9-ec9c17135434', 'keys/lasting', 1799215988322704, '01MBMT2FJS9NKFQN5X199RG1NN', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', '__hedge/semaphore/exports', 1799215988427248, '', NULL);
INSERT INTO hedgerow.logtable_keys VALUES ('dba1af22-5469-eea7-97b0-2af42fd6fdc0', 'plans/1', 1799215989747237, '01MBMT2GZHDDT7C175BGJP0M60', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('36157478-3ef3-5243-a2cf-824ece0194f9', '__hedgerow/trimmed', 1799215989941457, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('777539ca-fc58-4a10-a0ec-e5481ff86d2d', 'accounts/rejected', 1799215998912207, '01MBMT2SWE8AMHT0A86ZX1DXMC', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('6a257f73-a3a6-2fd4-f111-9df72c533695', '__schedule/state/interrupted', 1799216000017569, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', 'schedule/interrupted', 1799216000028524, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('8ca7da20-5daa-cc86-ca79-aa99c2e98690', '__alarms/carts/due', 1799216003892782, '01MBMT2YS7EVGG0WEYACT1DKHB', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('2f0ce0f4-8a56-086e-5419-878348407f94', '__hedgerow/due/ephemeral/ending/ephemeral', 1799216004473022, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('e747fbf6-046c-3d75-7959-3668c46249ab', '__schedule/state/done', 1799216002070827, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('fa7815a0-7896-b0a6-9b54-77005a5a858a', 'schedule/done', 1799216002076151, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('4219474e-8553-b08b-bb68-1725bd1d5ba5', '__schedule/state/interval', 1799216002197495, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('694beb3f-e3f6-491e-1fc8-a15f1eb7636b', 'schedule/interval', 1799216002214685, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('c97ecb4a-8fa7-9bb1-3218-992560bd489d', 'schedule/paused', 1799216002265259, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('cd8c3516-bca5-0224-158d-b1cf0f0fbbaa', '__schedule/state/paused', 1799216002369209, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('b3cf4c05-049a-8bfc-c36c-61a4f6439f58', '__alarms/carts/later', 1799216002582171, '01MBMT2XFXDKWER62SFQ18M12X', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('1fd0a0d0-6d52-561f-5546-1cb3a1e420dc', 'carts/later', 1799216002628846, '01MBMT2XHS21WHJN0JGBWWB4X8', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('08ae463c-f0b5-d1c0-941b-5566ce5b1192', 'versioned/1', 1799216002667102, '01MBMT2XK983E8NCPCWB6W7MJ7', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('aac8f81d-ce86-fec3-63d6-abd7d94238ba', 'carts/due', 1799216002686533, '01MBMT2XKT3H78WYCM84V2VM5X', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('57dffaff-55bc-f8ae-554e-56b94f37b3c1', 'ending/ephemeral', 1799216004473021, '01MBMT2ZAS5FP445RTEB46C0MK', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('161b4a81-53db-ce6a-f903-c0de57bad06e', 'ending/ttl', 1799216004493757, '01MBMT2ZBZ337JCQ4ER97QVBZ2', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('954b7708-fc5d-8e1d-dd7e-5320876eefe9', '__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', 1799216002800426, '01MBMT2XQ673F4GT4BTTJN578Q', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('a0ad7979-b069-3d26-15da-0b9addfa164a', '__hedgerow/due/ttl/__calls/reminders/later/BwwWCmKZxUOAcLGqc3sU_C', 1799216002800427, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('efe1ff4e-e625-2a48-4664-98f30f005915', 'reminders/later', 1799216002800424, '01MBMT2XQ673F4GT4BTTJN578Q', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('fcb9ad6c-14c4-9c29-7cd8-8699865661e2', '__timers/reminders/later', 1799216002800425, '01MBMT2XQ673F4GT4BTTJN578Q', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('8f235999-25de-0101-9fd4-0f005f3c0725', '__hedgerow/due/ttl/__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', 1799216002832972, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('798a328e-e022-2f7e-a622-a8f6a6f0504a', '__hedgerow/due/ttl/ending/ttl', 1799216004493758, '-', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('9c393fc6-814b-eae3-e9b1-0e4be420730d', '__calls/reminders/later/hMzfioSf-8mNOopL-wmZ7a', 1799216002832971, '01MBMT2XR40850PYKAXJ5ZF4XW', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('cef94f0b-00c1-0569-523f-41310e206615', 'reminders/due', 1799216002894169, '01MBMT2XT35GSB0GYY27B7KM64', 'limit=');
INSERT INTO hedgerow.logtable_keys VALUES ('a5be2bbe-4c60-1e6d-4f40-00b957b09831', '__timers/reminders/due', 1799216004110559, '01MBMT2YZT482J5YW8FPWAFXC1', 'limit=');
SELECT pg_catalog.setval('hedgerow.logtable_clock', 1799216004493758, true);
SELECT pg_catalog.setval('hedgerow.logtable_inbox_seq_seq', 1799215991212951, true);
ALTER TABLE ONLY hedgerow.locktable_last
    ADD CONSTRAINT locktable_last_pkey PRIMARY KEY (name);
ALTER TABLE ONLY hedgerow.locktable
    ADD CONSTRAINT locktable_pkey PRIMARY KEY (name);
ALTER TABLE ONLY hedgerow.logtable_inbox
    ADD CONSTRAINT logtable_inbox_pkey PRIMARY KEY (id);
ALTER TABLE ONLY hedgerow.logtable_keys
    ADD CONSTRAINT logtable_keys_pkey PRIMARY KEY (hash);
ALTER TABLE ONLY hedgerow.logtable
    ADD CONSTRAINT logtable_pkey PRIMARY KEY (id, hash);
CREATE UNIQUE INDEX locktable_fence ON hedgerow.locktable USING btree (name, token);
CREATE INDEX logtable_by_key ON hedgerow.logtable_keys USING btree ("left"(key, 600) COLLATE "C", hash);
CREATE INDEX logtable_by_time ON hedgerow.logtable USING btree (hash, "timestamp");
CREATE INDEX logtable_inbox_ended_at_idx ON hedgerow.logtable_inbox USING btree (ended_at) WHERE (ended_at IS NOT NULL);
CREATE INDEX logtable_inbox_key_idx ON hedgerow.logtable_inbox USING btree (key) WHERE stopped;
CREATE INDEX logtable_inbox_key_rejected_seq_idx ON hedgerow.logtable_inbox USING btree (key, rejected, seq);
CREATE INDEX logtable_inbox_key_seq_idx ON hedgerow.logtable_inbox USING btree (key, seq) WHERE (error IS NOT NULL);
CREATE INDEX logtable_inbox_xid_idx ON hedgerow.logtable_inbox USING btree (xid);
CREATE INDEX logtable_order ON hedgerow.logtable USING btree ("timestamp") WHERE ((NOT starts_with(key, '__hedge/semaphore/'::text)) AND (NOT starts_with(key, '__caller='::text)));
CREATE TRIGGER stamp BEFORE INSERT ON hedgerow.logtable_keys FOR EACH ROW WHEN (((new.expected IS DISTINCT FROM 'limit='::text) AND (new.newest_id <> ''::text))) EXECUTE FUNCTION hedgerow.logtable_stamp();
REVOKE ALL ON FUNCTION hedgerow.logtable_stamp() FROM PUBLIC;
REVOKE ALL ON FUNCTION hedgerow.queue(key text, message text) FROM PUBLIC;

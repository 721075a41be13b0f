-- {"commit":"104a0bd9","writtenAt":1799216028178,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:12698","timestamp":1799216026191517},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:12698","timestamp":1799216026177275}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:12698","timestamp":1799216026194689}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMT3MJKACT7ZFXGQMPQS8HM","value":"","leader":"127.0.0.1:12698","timestamp":1799216026195704}]},"lockToken":"1799216026324668","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799216026403172"},"interruptedTime":"2027-01-06T06:13:48.000Z"}}
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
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
CREATE TABLE public.logtable_keys (
    hash uuid NOT NULL,
    key text NOT NULL,
    newest bigint NOT NULL,
    newest_id text NOT NULL,
    expected text
)
WITH (fillfactor='70');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/lease/hedgerow', 0, 0, '', 0, '4000');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/database', 0, 0, '', 0, '01MBMT3MCFZK190PAWNR486VKM');
INSERT INTO public.locktable VALUES ('hedge/spindle/setting/shards/hedgerow', 0, 0, '', 0, '13 rendezvous');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/0', 1799216026403099, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/1', 1799216026403166, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/10', 1799216026403172, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/11', 1799216026403177, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/12', 1799216026403181, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/2', 1799216026403189, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/3', 1799216026403193, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/4', 1799216026403197, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/5', 1799216026403201, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/6', 1799216026403205, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/7', 1799216026403209, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/8', 1799216026403213, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('hedge/spindle/shard/hedgerow/9', 1799216026403217, 0, '00000001', 0, 'hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X');
INSERT INTO public.locktable VALUES ('schedule/interrupted', 1799216026422510, 1, '00000001', 10000, '127.0.0.1:12698');
INSERT INTO public.locktable VALUES ('hedge/spindle/session/hedgerow/01MBMT3MF196E9JMCXJFRM3B6X', 0, 3, '00000001', 0, '{"address":"127.0.0.1:12698","endpoint":"127.0.0.1:12698","incarnation":1799216025825,"missing":[]}');
INSERT INTO public.locktable VALUES ('hedge/spindle/lockname/hedgerow', 1799216026114106, 2, '00000001', 4000, '127.0.0.1:12698');
INSERT INTO public.locktable VALUES ('jobs', 1799216026324668, 2, '00000001', 4000, '127.0.0.1:12698');
INSERT INTO public.locktable_last VALUES ('hedge/spindle/lockname/hedgerow', 1799216026114106);
INSERT INTO public.locktable_last VALUES ('jobs', 1799216026324668);
INSERT INTO public.locktable_last VALUES ('schedule/interrupted', 1799216026422510);
INSERT INTO public.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '1', 1799216026177275, 'keys/history', 'first', '127.0.0.1:12698');
INSERT INTO public.logtable VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', '2', 1799216026191517, 'keys/history', 'two
lines of "€"', '127.0.0.1:12698');
INSERT INTO public.logtable VALUES ('0f787827-4950-f34d-ee23-78cd61249669', '-', 1799216026194689, 'keys/register', 'newer', '127.0.0.1:12698');
INSERT INTO public.logtable VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', '01MBMT3MJKACT7ZFXGQMPQS8HM', 1799216026195704, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '', '127.0.0.1:12698');
INSERT INTO public.logtable VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', 'limit=1', 1799216026267378, '__hedge/semaphore/exports', 'delete-on-empty', '127.0.0.1:12698');
INSERT INTO public.logtable VALUES ('3208a535-a3fb-cb95-aafa-f35d7a3ae56e', '__hedge/semaphore/exports', 1799216026267379, '__caller=127.0.0.1:12698', '{"owner":"127.0.0.1:12698","holder":"127.0.0.1:12698","incarnation":1799216025825,"grant":"01MBMT3MKRS1V9YRF1TX9FAHVF","cluster":"hedgerow"}', '127.0.0.1:12698');
INSERT INTO public.logtable VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', '-', 1799216028016596, 'schedule/interrupted', '{"time":1799216028000,"attempt":1,"done":false}', '127.0.0.1:12698');
INSERT INTO public.logtable_keys VALUES ('d9db824a-020f-3309-e2e1-ffb4d9c84d8f', 'keys/history', 1799216026191517, '2', NULL);
INSERT INTO public.logtable_keys VALUES ('0f787827-4950-f34d-ee23-78cd61249669', 'keys/register', 1799216026194689, '-', NULL);
INSERT INTO public.logtable_keys VALUES ('2f65b2b7-d138-ba2f-b1e1-e5d0e00c74e7', 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', 1799216026195704, '01MBMT3MJKACT7ZFXGQMPQS8HM', NULL);
INSERT INTO public.logtable_keys VALUES ('ca6681a5-6d0f-a67d-7deb-6386560b5d3e', '__hedge/semaphore/exports', 1799216026267377, '', NULL);
INSERT INTO public.logtable_keys VALUES ('578292ee-a9d9-e83b-ed94-ca5fe7cb7626', 'schedule/interrupted', 1799216028016596, '-', NULL);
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

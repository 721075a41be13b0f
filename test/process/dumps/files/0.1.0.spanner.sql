-- {"commit":"104a0bd9","writtenAt":1799216022369,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:15198","timestamp":1799216019870814},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:15198","timestamp":1799216019830696}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:15198","timestamp":1799216019970738}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMT3EJKAJCTC6EQ2197X7JW","value":"","leader":"127.0.0.1:15198","timestamp":1799216020097431}]},"lockToken":"1799216020455604","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799216020194901"},"interruptedTime":"2027-01-06T06:13:42.000Z"}}
CREATE TABLE locktable (
  name STRING(MAX) NOT NULL,
  heartbeat TIMESTAMP OPTIONS (
    allow_commit_timestamp = true
  ),
  token TIMESTAMP OPTIONS (
    allow_commit_timestamp = true
  ),
  writer STRING(MAX),
) PRIMARY KEY(name);
CREATE TABLE logtable (
  id STRING(MAX),
  key STRING(MAX),
  value STRING(MAX),
  leader STRING(MAX),
  timestamp TIMESTAMP OPTIONS (
    allow_commit_timestamp = true
  ),
) PRIMARY KEY(key, id);
CREATE INDEX logtable_by_time ON logtable(key, timestamp DESC);
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/lockname/hedgerow_17241709254077376921", "2027-01-06T06:13:39.763926Z", null, "lease=4000");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/setting/database", null, null, "01MBMT3DT1MRFVE81FM49BBP9T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/setting/shards/hedgerow", null, null, "13 rendezvous");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/1", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/11", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/2", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/4", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/6", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/8", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("jobs", "2027-01-06T06:13:41.766609Z", "2027-01-06T06:13:40.455604Z", "127.0.0.1:15198");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("schedule/interrupted", "2027-01-06T06:13:40.549739Z", "2027-01-06T06:13:40.549739Z", "127.0.0.1:15198");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/lockname/hedgerow", "2027-01-06T06:13:40.878683Z", "2027-01-06T06:13:39.763926Z", "127.0.0.1:15198");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T", "2027-01-06T06:13:40.81797Z", null, "{\"address\":\"127.0.0.1:15198\",\"endpoint\":\"127.0.0.1:15198\",\"incarnation\":1799216018183,\"missing\":[]}");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/setting/lease/hedgerow", null, null, "4000");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/0", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/10", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/12", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/3", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/5", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/7", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/shard/hedgerow/9", null, "2027-01-06T06:13:40.194901Z", "hedge/spindle/session/hedgerow/01MBMT3DZWYPCGHYX9C6P8S10T");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("jobs_17241709254077376921", "2027-01-06T06:13:40.455604Z", null, "lease=4000");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("schedule/interrupted_17241709254077376921", "2027-01-06T06:13:40.549739Z", null, "lease=10000");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("limit=1", "__hedge/semaphore/exports", "delete-on-empty", "127.0.0.1:15198", "2027-01-06T06:13:40.368301Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("1", "keys/history", "first", "127.0.0.1:15198", "2027-01-06T06:13:39.830696Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("-", "keys/register", "newer", "127.0.0.1:15198", "2027-01-06T06:13:39.970738Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("__hedge/semaphore/exports", "__caller=127.0.0.1:15198", "{\"owner\":\"127.0.0.1:15198\",\"holder\":\"127.0.0.1:15198\",\"incarnation\":1799216018183,\"grant\":\"01MBMT3ES4SEP8AN1RRGRY3CF9\",\"cluster\":\"hedgerow\"}", "127.0.0.1:15198", "2027-01-06T06:13:40.368301Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("01MBMT3EJKAJCTC6EQ2197X7JW", "grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk", "", "127.0.0.1:15198", "2027-01-06T06:13:40.097431Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("2", "keys/history", "two\nlines of \"€\"", "127.0.0.1:15198", "2027-01-06T06:13:39.870814Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("-", "schedule/interrupted", "{\"time\":1799216022000,\"attempt\":1,\"done\":false}", "127.0.0.1:15198", "2027-01-06T06:13:42.025035Z");

-- {"commit":"3ca1cb9","writtenAt":1799215860705,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:11998","timestamp":1799215859938719},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:11998","timestamp":1799215859902883}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:11998","timestamp":1799215859997447}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMSYJ901QK0T1QQBJT968D3","value":"","leader":"127.0.0.1:11998","timestamp":1799215860015375}]},"lockToken":"1799215860341161"}}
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
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/lockname/hedgerow_17241709254077376921", "2027-01-06T06:10:59.827733Z", null, null);
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("jobs_17241709254077376921", "2027-01-06T06:11:00.341161Z", null, null);
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("hedge/spindle/lockname/hedgerow", "2027-01-06T06:10:59.827733Z", "2027-01-06T06:10:59.827733Z", "127.0.0.1:11998");
INSERT INTO locktable (name, heartbeat, token, writer) VALUES ("jobs", "2027-01-06T06:11:00.341161Z", "2027-01-06T06:11:00.341161Z", "127.0.0.1:11998");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("limit=1", "__hedge/semaphore/exports", "delete-on-empty", "127.0.0.1:11998", "2027-01-06T06:11:00.262757Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("1", "keys/history", "first", "127.0.0.1:11998", "2027-01-06T06:10:59.902883Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("-", "keys/register", "newer", "127.0.0.1:11998", "2027-01-06T06:10:59.997447Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("__hedge/semaphore/exports", "__caller=127.0.0.1:11998", "{\"owner\":\"127.0.0.1:11998\",\"holder\":\"127.0.0.1:11998\",\"incarnation\":1799215858618,\"grant\":\"01MBMSYJDWRE172V34BHV2KDW4\"}", "127.0.0.1:11998", "2027-01-06T06:11:00.262757Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("01MBMSYJ901QK0T1QQBJT968D3", "grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk", "", "127.0.0.1:11998", "2027-01-06T06:11:00.015375Z");
INSERT INTO logtable (id, key, value, leader, timestamp) VALUES ("2", "keys/history", "two\nlines of \"€\"", "127.0.0.1:11998", "2027-01-06T06:10:59.938719Z");

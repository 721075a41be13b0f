#!/bin/sh
# A service in the shell that handles Hedgerow's messages. socat listens, or perl if socat is not installed. Each
# connection starts handle.sh, which reads the request from stdin and writes the response to stdout.
#
#   ./service.sh 9000 callback.key
#   hedgerow serve --on-send http://127.0.0.1:9000/send --on-broadcast http://127.0.0.1:9000/broadcast \
#       --callback-key-file callback.key
#
# Without arguments it runs in a pod of deploy/sidecar.
set -eu

port=${1:-9000}
CALLBACK_KEY_FILE=${2:-/etc/hedgerow/clients/callback-key}
export CALLBACK_KEY_FILE
handler=$(dirname "$0")/handle.sh

echo "listening on http://127.0.0.1:$port"
if command -v socat >/dev/null; then
  exec socat "TCP-LISTEN:$port,bind=127.0.0.1,reuseaddr,fork,backlog=256" "EXEC:$handler"
fi
exec perl -MIO::Socket::INET -e '
  my ($port, $handler) = @ARGV;
  my $listener = IO::Socket::INET->new(
    LocalAddr => "127.0.0.1", LocalPort => $port, Listen => 256, ReuseAddr => 1,
  ) or die "port $port: $!\n";
  $SIG{CHLD} = "IGNORE";
  $SIG{TERM} = sub { exit 0 }; # without a handler, process 1 of a container ignores SIGTERM
  while (1) {
    my $connection = $listener->accept or next;
    if (fork == 0) {
      $SIG{CHLD} = "DEFAULT";
      open STDIN, "<&", $connection;
      open STDOUT, ">&", $connection;
      exec $handler;
    }
    close $connection;
  }' "$port" "$handler"

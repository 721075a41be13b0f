# start.sh LANGUAGE ROLE PAUSE_MS
# The language `any` follows from the pod's address. Pods get consecutive addresses, so three in a row have all languages.
language=$1
shift
if [ "$language" = any ]; then
  while read -r address name; do
    [ "$name" != "$HOSTNAME" ] || language=$((${address##*.} % 3))
  done </etc/hosts
fi
case $language in
  0 | Python) exec python /app/service.py "$@" ;;
  1 | Go) exec service "$@" ;;
  2 | Node) exec node /app/service.mjs "$@" ;;
esac

#!/bin/sh
# usage: postgres.sh init|run DIRECTORY     Creates a database, or runs it on loopback at PGPORT.
set -eu
# Debian keeps the server's programs out of the path.
for programs in /usr/lib/postgresql/*/bin; do PATH=$PATH:$programs; done
action=$1 directory=$2
mkdir -p "$directory"
# PostgreSQL refuses to run as root, which CI jobs often are.
set --
if [ "$(id -u)" = 0 ]; then
    chown nobody "$directory"
    set -- setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups
fi
cd /
case $action in
    init) exec "$@" initdb -D "$directory" -U postgres -A trust -E UTF8 --no-locale --no-sync --wal-segsize 1 ;;
    run) exec "$@" postgres -D "$directory" -h 127.0.0.1 -k '' -c fsync=off -c shared_buffers=16MB ;;
esac

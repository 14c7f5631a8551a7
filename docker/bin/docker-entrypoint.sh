#!/bin/bash
# Runs dstnode with the container's command, unless the command names its own program, as those
# written for MinIO's images may. Bash, because dash drops variables with unusual names.
case ${1##*/} in
minio) shift ;;
sh | bash) exec "$@" ;;
esac
exec /usr/bin/dstnode "$@"

# Runs the operator's script $ENV_FILE, such as java.env, in the shell that includes this file.
# That is zkEnv.sh, or the server for a script that has not run yet (src/host/config/jvm-flags.ts).
#
# It adds the script to ZOETROPE_ENV_FILES, and its errors to ZOETROPE_ENV_ERRORS. The server
# decides from those whether a flag may be lost.
# shellcheck shell=bash disable=SC1090

# A container may have no other directory that it can write to.
zk_errors="$(mktemp 2>/dev/null || mktemp /dev/shm/zoetrope.XXXXXX)" || exit
zk_depth="$BASH_SUBSHELL"
zk_command=
trap 'rm -f "$zk_errors"; echo "$ENV_FILE ends the shell." >&2; exit 1' EXIT

# A command that fails inside of $(…) is reported with the command around it.
set -o errtrace -o functrace
trap '[ "$BASH_SUBSHELL" != "$zk_depth" ] || zk_command="$BASH_COMMAND"' DEBUG
trap 'echo "${BASH_SOURCE-}: line $LINENO: failed: ${zk_command//[[:space:]]/ }" >>"$zk_errors"' ERR

# Bash must report its own errors in English.
LC_ALL=C . "$ENV_FILE" 2>>"$zk_errors"

set +eu +o errtrace +o functrace
trap - DEBUG ERR EXIT
IFS=$' \t\n'

grep -av ': line [0-9]*: failed: ' "$zk_errors" >&2
ZOETROPE_ENV_ERRORS+="$(grep -am 500 ': line [0-9]*: ' "$zk_errors")"$'\n'
ZOETROPE_ENV_FILES+="$ENV_FILE"$'\n'
export ZOETROPE_ENV_ERRORS ZOETROPE_ENV_FILES
rm -f "$zk_errors"

# The server reads these, even if the script does not export them. An array cannot be exported.
for zk_name in JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS JAVA_OPTS JVMFLAGS SERVER_JVMFLAGS \
  CLIENT_JVMFLAGS ZOO_DATADIR_AUTOCREATE_DISABLE JMXPORT ZOOMAIN ZOO_LOG4J_PROP; do
  zk_words="${zk_name}[*]"
  zk_words="${!zk_words}"
  [ -n "$zk_words" ] || continue
  if unset "$zk_name" 2>/dev/null; then export "$zk_name=$zk_words"; else export "${zk_name?}"; fi
done

#!/usr/bin/env bash
# The healthcheck.sh of Bitnami's image. It exits with 0 if the answer to `ruok` is `imok`, so the
# whitelist must contain ruok. The plain port is open even if there is one for TLS.
[ "$(echo ruok | timeout "${ZOO_HC_TIMEOUT:-5}" nc localhost "${ZOO_PORT_NUMBER:-2181}")" = imok ]

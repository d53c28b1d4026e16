#!/usr/bin/env bash
# lay-out.sh TARGET creates the files of one target of the Containerfile, at the paths that the
# original image uses.
set -e
package="$(npm root --global)/zoetrope" here="$(dirname "$(readlink -f "$0")")"

# A container may run as any user.
writable() { mkdir -p "$@" && chmod 777 "$@"; }

# Installs tools.sh under each of these names, unless the image has such a command.
tools() {
  for tool in "$@"; do
    command -v "$tool" >/dev/null || install "$here/tools.sh" "/usr/bin/$tool"
  done
}

ln -sfn "$package"/bin/zk*.sh "$package/bin/zoetrope" /usr/local/bin/
tools keytool

case "$1" in
  official)
    useradd --uid 1000 --non-unique --no-create-home zookeeper
    writable /conf /data /datalog /logs
    chown 1000:1000 /conf /data /datalog /logs
    mkdir /apache-zookeeper-bin
    ln -s "$package/bin" /apache-zookeeper-bin/bin
    install "$here/docker-entrypoint.sh" /docker-entrypoint.sh
    ;;
  bitnami)
    scripts=/opt/bitnami/scripts/zookeeper
    writable /bitnami/zookeeper /bitnami/zookeeper/data /opt/bitnami/zookeeper/conf
    ln -s "$package/bin" /opt/bitnami/zookeeper/bin
    ln -s /opt/bitnami/zookeeper/conf "$package/conf"
    install -D "$here/bitnami-healthcheck.sh" $scripts/healthcheck.sh
    install "$here/docker-entrypoint.sh" $scripts/entrypoint.sh
    install "$here/start-as.sh" $scripts/run.sh
    ln -s $scripts/entrypoint.sh $scripts/run.sh /
    ;;
  confluent)
    useradd --uid 1000 --non-unique --no-create-home appuser
    # Commands append settings to a template in /etc/confluent/docker.
    writable /etc/kafka /etc/zookeeper/secrets /etc/confluent/docker \
      /var/lib/zookeeper{,/data,/log} ~appuser
    chmod +t /etc/confluent/docker
    tools zookeeper-server-start zookeeper-shell cub
    for script in run configure launch; do
      install "$here/start-as.sh" "/etc/confluent/docker/$script"
    done
    # `configure` does its work.
    install /bin/true /etc/confluent/docker/ensure
    ;;
  stackable)
    mkdir /stackable
    ln -s "$package" /stackable/zookeeper
    ;;
  *) echo "Usage: lay-out.sh official|bitnami|confluent|stackable" >&2 && exit 2 ;;
esac

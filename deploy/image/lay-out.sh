#!/usr/bin/env bash
# lay-out.sh PACKAGE: creates the files of the image, at the paths that the official image, Bitnami's, Confluent's and
# Stackable's use. PACKAGE is Zoetrope's folder.
set -e
package="$1" here="$(dirname "$(readlink -f "$0")")"

# A container may run as any user.
writable="/conf /data /datalog /logs /bitnami/zookeeper /bitnami/zookeeper/data /opt/bitnami/zookeeper/conf /etc/kafka
  /var/lib/zookeeper/data /var/lib/zookeeper/log"
mkdir -p $writable /opt/bitnami/scripts/zookeeper /etc/confluent/docker /stackable
chmod 777 $writable

for command in zkServer.sh zkCli.sh zoetrope; do ln -sfn "$package/bin/$command" "/usr/local/bin/$command"; done
for tool in zookeeper-server-start zookeeper-shell cub keytool; do
  command -v "$tool" >/dev/null || install "$here/tools.sh" "/usr/bin/$tool"
done
install "$here/docker-entrypoint.sh" /docker-entrypoint.sh

ln -sfn "$package/bin" /opt/bitnami/zookeeper/bin
install "$here/bitnami-healthcheck.sh" /opt/bitnami/scripts/zookeeper/healthcheck.sh
for folder in "" /opt/bitnami/scripts/zookeeper; do
  ln -sfn /docker-entrypoint.sh "$folder/entrypoint.sh"
  install "$here/start-as.sh" "$folder/run.sh"
done

for script in run configure launch; do install "$here/start-as.sh" "/etc/confluent/docker/$script"; done
# `configure` does its work.
install /bin/true /etc/confluent/docker/ensure
# Commands append settings to a template there.
chmod 1777 /etc/confluent/docker

ln -sfn "$package" /stackable/zookeeper

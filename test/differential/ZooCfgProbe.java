import java.nio.file.Path;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;

/**
 * Reads the configuration files that its arguments name with Apache ZooKeeper's own parser, and
 * prints a line for each.
 */
public class ZooCfgProbe {
    public static void main(String[] files) {
        for (String file : files) {
            System.clearProperty("zookeeper.extendedTypesEnabled");
            QuorumPeerConfig.setStandaloneEnabled(true);
            QuorumPeerConfig.setReconfigEnabled(false);

            QuorumPeerConfig config = new QuorumPeerConfig();
            String name = Path.of(file).getParent().getFileName().toString();
            try {
                config.parse(file);
            } catch (Exception e) {
                Throwable cause = e.getCause() == null ? e : e.getCause();
                System.out.println(name + "\tstops\t" + cause.toString().replaceAll("\\s+", " "));
                continue;
            }

            int clientPort =
                config.getClientPortAddress() == null ? 0 : config.getClientPortAddress().getPort();
            System.out.println(String.join("\t", name, "starts",
                "standalone=" + !config.isDistributed(),
                "clientPort=" + clientPort,
                "tickTime=" + config.getTickTime(),
                "minSessionTimeout=" + config.getMinSessionTimeout(),
                "maxSessionTimeout=" + config.getMaxSessionTimeout(),
                "maxClientCnxns=" + config.getMaxClientCnxns(),
                "servers=" + config.getServers().size(),
                "version=" + config.getQuorumVerifier().getVersion(),
                "snapRetainCount=" + config.getSnapRetainCount()));
        }
    }
}

import java.io.*;
import java.lang.reflect.*;
import java.security.cert.*;
import java.util.Base64;

/**
 * Checks host names with Apache ZooKeeper's own ZKHostnameVerifier, which is not public.
 *
 * Each line of the input has a host and a certificate in Base64. Each line of the output is "true"
 * if the certificate is valid for that host, and otherwise "false".
 */
public class JavaNames {
  public static void main(String[] args) throws Exception {
    Class<?> type = Class.forName("org.apache.zookeeper.common.ZKHostnameVerifier");
    Constructor<?> constructor = type.getDeclaredConstructor();
    Method verify = type.getDeclaredMethod("verify", String.class, X509Certificate.class);
    constructor.setAccessible(true);
    verify.setAccessible(true);

    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] parts = line.split(" ");
      InputStream der = new ByteArrayInputStream(Base64.getDecoder().decode(parts[1]));
      Certificate certificate = CertificateFactory.getInstance("X.509").generateCertificate(der);
      try {
        verify.invoke(constructor.newInstance(), parts[0], certificate);
        System.out.println(true);
      } catch (InvocationTargetException refusal) {
        System.out.println(false);
      }
    }
  }
}

import java.io.File;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.MiniDFSCluster;

/**
 * HDFS for the tests of internal/storage/source: a namenode and two datanodes in one process, on loopback. Arguments: a
 * folder, the port of the namenode and that of WebHDFS.
 */
public class Hdfs {
  public static void main(String[] args) {
    try {
      start(new File(args[0]), Integer.parseInt(args[1]), Integer.parseInt(args[2]));
    } catch (Throwable e) {
      e.printStackTrace();
      System.exit(1); // HDFS's threads would keep the process alive
    }
  }

  static void start(File dir, int port, int webPort) throws Exception {
    Configuration conf = new HdfsConfiguration();
    conf.set("dfs.namenode.fs-limits.min-block-size", "1048576");
    conf.set("dfs.blocksize", "1048576"); // so that files of tests have several blocks
    conf.set("dfs.permissions.enabled", "false");
    conf.set("dfs.datanode.hostname", "127.0.0.1");
    new MiniDFSCluster.Builder(conf, dir).nameNodePort(port).nameNodeHttpPort(webPort).numDataNodes(2).build().waitActive();
  }
}

import java.io.File;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.LocalHBaseCluster;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.rest.RESTServer;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hadoop.hbase.zookeeper.MiniZooKeeperCluster;

/**
 * HBase for the tests of datashard/connector/store/hbase: ZooKeeper, a master, a region server and the REST gateway in one
 * process, on loopback. Arguments: a folder, the port of the gateway and that of ZooKeeper. The table "split" is
 * there, in four regions.
 */
public class Hbase {
  public static void main(String[] args) {
    try {
      start(new File(args[0]), Integer.parseInt(args[1]), Integer.parseInt(args[2]));
    } catch (Throwable e) {
      e.printStackTrace();
      System.exit(1); // HBase's threads would keep the process alive
    }
  }

  static void start(File dir, int port, int zooKeeperPort) throws Exception {
    String local = "127.0.0.1";
    Configuration conf = HBaseConfiguration.create();
    conf.set("hbase.rootdir", new File(dir, "hbase").toURI().toString());
    conf.set("hbase.unsafe.stream.capability.enforce", "false"); // the local file system has no hflush
    conf.set("hbase.wal.provider", "filesystem");
    for (String s : new String[] {"master", "regionserver"}) {
      conf.set("hbase." + s + ".ipc.address", local);
      conf.set("hbase." + s + ".hostname", local);
      conf.set("hbase." + s + ".port", "0");
      conf.set("hbase." + s + ".info.port", "-1");
    }
    conf.set("hbase.rest.host", local);
    conf.setInt("hbase.rest.port", port);
    conf.set("hbase.rest.info.port", "-1");

    MiniZooKeeperCluster zk = new MiniZooKeeperCluster(conf);
    zk.addClientPort(zooKeeperPort);
    zk.startup(new File(dir, "zookeeper"));
    conf.set("hbase.zookeeper.quorum", local);
    conf.setInt("hbase.zookeeper.property.clientPort", zooKeeperPort);
    new LocalHBaseCluster(conf).startup();

    try (Connection c = ConnectionFactory.createConnection(conf); Admin admin = c.getAdmin()) {
      admin.createTable(
          TableDescriptorBuilder.newBuilder(TableName.valueOf("split"))
              .setColumnFamily(ColumnFamilyDescriptorBuilder.of("a"))
              .setColumnFamily(ColumnFamilyDescriptorBuilder.of("b")).build(),
          new byte[][] {Bytes.toBytes("2500"), Bytes.toBytes("5000"), Bytes.toBytes("7500")});
    }
    new RESTServer(conf).run();
  }
}

import java.math.BigDecimal;
import java.sql.Date;
import java.util.List;
import org.apache.kudu.ColumnSchema;
import org.apache.kudu.ColumnSchema.ColumnSchemaBuilder;
import org.apache.kudu.ColumnTypeAttributes.ColumnTypeAttributesBuilder;
import org.apache.kudu.Schema;
import org.apache.kudu.Type;
import org.apache.kudu.client.CreateTableOptions;
import org.apache.kudu.client.KuduClient;
import org.apache.kudu.client.KuduSession;
import org.apache.kudu.client.KuduTable;
import org.apache.kudu.client.Operation;
import org.apache.kudu.client.PartialRow;
import org.apache.kudu.client.SessionConfiguration;

/**
 * Makes the tables of Kudu that the tests of datashard/connector/store/kudu read, with Kudu's own client.
 * Arguments: MASTER fill, or MASTER change, which changes three rows of the table "changing".
 */
public class Kudu {
  static final int ROWS = 1_000_000;

  static ColumnSchema column(String name, Type type) {
    return new ColumnSchemaBuilder(name, type).nullable(true).build();
  }

  static ColumnSchema key(String name, Type type) {
    return new ColumnSchemaBuilder(name, type).key(true).build();
  }

  static ColumnSchema decimal(String name, int precision, int scale) {
    return new ColumnSchemaBuilder(name, Type.DECIMAL).nullable(true)
        .typeAttributes(new ColumnTypeAttributesBuilder().precision(precision).scale(scale).build()).build();
  }

  static CreateTableOptions options() {
    return new CreateTableOptions().setNumReplicas(1);
  }

  static void types(KuduClient client, KuduSession session) throws Exception {
    KuduTable table = client.createTable("types", new Schema(List.of(
        key("k", Type.INT8), column("b", Type.BOOL), column("i16", Type.INT16), column("i32", Type.INT32),
        column("i64", Type.INT64), column("f", Type.FLOAT), column("d", Type.DOUBLE), column("s", Type.STRING),
        new ColumnSchemaBuilder("v", Type.VARCHAR).nullable(true)
            .typeAttributes(new ColumnTypeAttributesBuilder().length(9).build()).build(),
        column("raw", Type.BINARY), column("at", Type.UNIXTIME_MICROS), column("day", Type.DATE),
        decimal("d32", 9, 2), decimal("d64", 18, 0), decimal("d128", 38, 10))),
        options().setRangePartitionColumns(List.of("k")));
    for (int k = -1; k <= 1; k++) {
      Operation insert = table.newInsert();
      PartialRow r = insert.getRow();
      r.addByte("k", (byte) k);
      if (k != 0) {
        r.addBoolean("b", k > 0);
        r.addShort("i16", (short) (k * 32767));
        r.addInt("i32", k * Integer.MAX_VALUE);
        r.addLong("i64", k * Long.MAX_VALUE);
        r.addFloat("f", k * 0.5f);
        r.addDouble("d", k < 0 ? Double.NaN : 1e300);
        r.addString("s", k < 0 ? "" : "größe, \"x\" \uD83D\uDE00");
        r.addVarchar("v", "v" + k);
        r.addBinary("raw", new byte[] {0, (byte) 255});
        r.addLong("at", k * 253402300799000001L);
        r.addDate("day", Date.valueOf(k < 0 ? "1969-12-31" : "2024-02-29"));
        r.addDecimal("d32", new BigDecimal(k < 0 ? "-0.05" : "9999999.99"));
        r.addDecimal("d64", BigDecimal.valueOf(k * 999999999999999999L));
        r.addDecimal("d128", new BigDecimal(k < 0 ? "-9999999999999999999999999999.9999999999" : "0.0000000001"));
      }
      session.apply(insert);
    }
  }

  /** Two columns are the key, so several rows have the same a. */
  static void pairs(KuduClient client, KuduSession session) throws Exception {
    KuduTable table = client.createTable("pairs", new Schema(List.of(key("a", Type.STRING), key("b", Type.INT32))),
        options().addHashPartitions(List.of("b"), 3));
    for (int i = 0; i < 30; i++) {
      Operation insert = table.newInsert();
      insert.getRow().addString("a", "a" + i / 2);
      insert.getRow().addInt("b", i);
      session.apply(insert);
    }
  }

  static void many(KuduClient client, KuduSession session) throws Exception {
    KuduTable table = client.createTable("many", new Schema(List.of(
        key("id", Type.INT64), decimal("amount", 12, 2), column("at", Type.UNIXTIME_MICROS), column("day", Type.DATE),
        column("city", Type.STRING), column("text", Type.STRING))),
        options().addHashPartitions(List.of("id"), 4));
    session.setFlushMode(SessionConfiguration.FlushMode.AUTO_FLUSH_BACKGROUND);
    session.setMutationBufferSpace(10000);
    for (long i = 0; i < ROWS; i++) {
      Operation insert = table.newInsert();
      PartialRow r = insert.getRow();
      r.addLong(0, i);
      if (i % 10 != 0) {
        r.addDecimal(1, BigDecimal.valueOf(i * 7 - ROWS, 2));
      }
      r.addLong(2, 1700000000000000L + i);
      r.addDate(3, new Date(i % 20000 * 86400000L));
      r.addString(4, "Zürich " + i % 100);
      r.addString(5, i == 77777 ? "é".repeat(30000) : "");
      session.apply(insert);
    }
  }

  static void changing(KuduClient client, KuduSession session) throws Exception {
    KuduTable table = client.createTable("changing", new Schema(List.of(key("id", Type.INT64), column("text", Type.STRING))),
        options().addHashPartitions(List.of("id"), 4));
    for (long i = 0; i < 1000; i++) {
      Operation insert = table.newInsert();
      insert.getRow().addLong(0, i);
      insert.getRow().addString(1, "old");
      session.apply(insert);
    }
  }

  static void change(KuduClient client, KuduSession session) throws Exception {
    KuduTable table = client.openTable("changing");
    Operation insert = table.newInsert(), update = table.newUpdate(), delete = table.newDeleteIgnore();
    insert.getRow().addLong(0, System.nanoTime());
    update.getRow().addLong(0, 7);
    update.getRow().addString(1, "changed at " + System.nanoTime());
    delete.getRow().addLong(0, 9);
    for (Operation o : List.of(insert, update, delete)) {
      session.apply(o);
    }
  }

  public static void main(String[] args) throws Exception {
    try (KuduClient client = new KuduClient.KuduClientBuilder(args[0]).build()) {
      KuduSession session = client.newSession();
      if (args[1].equals("change")) {
        change(client, session);
      } else {
        types(client, session);
        pairs(client, session);
        changing(client, session);
        many(client, session);
      }
      session.close();
      if (session.countPendingErrors() > 0) {
        throw new Exception(session.getPendingErrors().getRowErrors()[0].toString());
      }
    }
  }
}

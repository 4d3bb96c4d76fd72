package layers

import "slices"

// module is the path of this module, and what its own imports start with.
const module = "parley"

// floors are the top-level folders, the lowest first. No import between them runs
// upwards, and folders of one floor do not know each other.
var floors = [][]string{
	{"internal"},
	{"datashard/connector/lake/laketable", "datashard/spool", "datashard/rowhash", "datashard/columnuse", "datashard/expansion", "datashard/inmemory"},
	{"datashard/format/compression", "datashard/shuffle"},
	{"datashard/format/document"},
	{"datashard/location", "datashard/format/fileheader"},
	{"datashard/rowfilter", "datashard/excerpt"},
	{"datashard/rowindex"},
	{"datashard/format/decoder"},
	{"ps", "trainer", "datashard", "coordinator", "custom"},
	{"method"},
	{"predict"},
	{"node", "serve", "model"},
	{"runner"},
	{"cmd", "test", "examples", "experiments", "."},
}

// order has every package of the module, the lowest rows first. A package imports
// those of the rows above its own alone, so that packages of one row do not know each
// other. A new package needs an entry: put it as low as its imports allow.
var order = [][]string{
	// The ground: vocabulary, arithmetic, the job file, plans, what drivers stand on.
	{"internal/net/dial", "internal/net/origin", "internal/process/garbage", "internal/process/kernelfile", "internal/process/panics", "internal/linalg/buffer", "internal/process/clock", "internal/testing/samebits", "internal/job/compat", "internal/storage/claim", "internal/storage/diskspace"},
	{"internal/usermodel", "internal/process/simd", "internal/process/offheap", "internal/storage/dirswap", "internal/storage/filelock", "internal/storage/scratch"},
	{"internal/usermodel/message", "internal/param", "internal/numeric/basis", "internal/report/display", "internal/parse/decimal", "internal/parse/charset", "internal/numeric/radix", "internal/storage/rowstore", "internal/storage/tempdir", "internal/parse/zone", "internal/linalg/parallel", "internal/testing/fieldtest", "internal/testing/fuzztest", "internal/testing/eventqueue"},
	{"internal/usermodel/code", "internal/process/gpu", "internal/storage/datafile", "internal/process/memory", "internal/diagnostics/require", "internal/report/chart", "internal/stream/segment", "internal/rows/dictionary"},
	{"internal/linalg", "internal/usermodel/modelprocess"},
	{"internal/rows/table", "internal/linalg/gemm", "internal/linalg/gram"},
	{"internal/parse/cell", "internal/linalg/topk", "internal/usermodel/graph"},
	{"internal/parse/condition", "internal/migrate"},
	{"internal/storage/partition"},
	{"internal/numeric/stats", "internal/diagnostics/related", "internal/numeric/conformal", "internal/rows/batch", "internal/storage/record", "internal/net/exchange", "internal/storage/checkpoint", "internal/storage/source", "internal/net/pki"},
	{"internal/rows/coded", "internal/numeric/metric", "internal/numeric/expression", "internal/net/wire"},
	{"internal/numeric/objective", "internal/numeric/expression/symbolic"},
	{"internal/job/kind", "internal/numeric/smallfit"},
	{"internal/job"},
	{"internal/net/protocol", "internal/plan/scaling"},
	{"internal/diagnostics/leakage", "internal/stream/outlier"},
	{"internal/linalg/topicmath", "internal/storage/permit", "internal/plan", "internal/text"},
	{"proto/parley/v1"},
	{"internal/parse/coltype", "internal/text/lexicon"},
	{"internal/feature", "internal/feature/screening", "internal/net/rpc"},
	{"internal/feature/profile"},
	{"internal/diagnostics/drift", "internal/feature/fitting", "internal/net/reach"},
	{"internal/artifact", "internal/feature/datastats", "internal/plan/choice", "internal/diagnostics/selfcheck"},
	{"internal/report/comparison", "internal/report/explain", "internal/artifact/inference", "internal/artifact/warmstart", "internal/stream/streamjob", "internal/artifact/versions"},
	{"internal/report/topics", "internal/report/effects", "internal/report/retraining"},

	// The other side of a model process: what a user's program links, and such programs.
	{"custom"},
	{"custom/graph", "internal/testing/testmodel"},
	{"examples/gorgonia", "internal/testing/testmodel/program"},

	// The wings: parameters, models, data, and the one who says what happens next.
	{"ps/optim",
		"datashard/format/libsvm", "datashard/format/vw", "datashard/format/csv", "datashard/format/jsonl", "datashard/format/bow", "datashard/format/idx",
		"datashard/format/columnar", "datashard/format/npz", "datashard/shardcache", "datashard/format/avro"},
	{"datashard/connector/lake", "datashard/connector/store", "datashard/connector/objectstore", "datashard/format", "datashard/format/recode", "datashard/format/vectorcell",
		"datashard/format/sparseblock",
		"datashard/cachekey", "datashard/rawfile", "datashard/rowcache", "datashard/holdout"},
	{"datashard/connector/lake/delta", "datashard/connector/lake/iceberg", "datashard/connector/lake/laketest", "datashard/connector/store/protobuf", "datashard/connector/store/rest", "datashard/connector/store/storetest", "datashard/connector/store/postgres/postgrestest"},
	{"datashard/connector/store/postgres", "datashard/connector/store/kudu", "datashard/connector/store/hbase", "datashard/connector/store/mongodb", "datashard/connector/store/neo4j", "datashard/connector/lake/catalog"},
	{"datashard/connector/lake/laketable", "datashard/spool", "datashard/rowhash", "datashard/columnuse", "datashard/expansion", "datashard/inmemory"},
	{"datashard/format/compression", "datashard/shuffle"},
	{"datashard/format/document"},
	{"datashard/location", "datashard/format/fileheader"},
	{"datashard/rowfilter", "datashard/excerpt"},
	{"datashard/rowindex"},
	{"datashard/format/decoder"},
	{"ps", "trainer", "datashard", "coordinator", "coordinator/reachability"},
	{"ps/psserver", "ps/psclient", "datashard/convert", "datashard/parsebench", "datashard/connector/stage", "datashard/connector/stream", "coordinator/report"},
	{"ps/psbench", "datashard/connector/feed", "coordinator/coordserver"},

	// Model kinds and training methods, which join code for servers and for trainers.
	{"method/linear", "method/linear/penalty", "method/softmax", "method/fm", "method/neural", "method/lsi", "method/lda", "method/nmf", "method/topic", "method/gbdt", "method/als"},
	{"method/custom", "method/neural/mlp", "method/gam/additive", "method/linear/newton", "method/fm/gibbs"},
	{"method/models", "method/linear/lbfgs", "method/fm/stagewise"},
	{"method/lsi/lanczos", "method/lda/onlineem", "method/nmf/hals", "method/irls", "method/linear/quasinewton", "method/gam", "method/gbdt/boost", "method/als/alstrain"},
	{"method"},
	{"method/pilot"},

	// What has trained models answer.
	{"predict/trees", "predict/recommend"},
	{"predict/export/sql", "predict/export/onnx", "predict/export/lightgbm"},
	{"predict", "predict/export", "predict/view", "serve/record"},
	{"predict/offline", "model", "serve/decode"},
	{"predict/evaluate", "predict/scoring"},
	{"predict/corpus"},
	{"serve"},
	{"serve/loader"},

	// What puts nodes together, and simulated clusters.
	{"node/upload"},
	{"node/gossip", "node/raftgroup", "node/client", "node/agent", "node/httpapi", "node/mlflow", "test/sim"},
	{"node/rafthost"},
	{"node"},
	{"node/backup", "node/rollback", "node/launch", "node/exit"},
	{"node/access"},

	// What turns a request into jobs: drafting, choosing, folds and tuning.
	{"runner/tune/search", "runner/selection", "runner/crossval"},
	{"runner/tune", "runner/survey"},
	{"runner"},

	{"cmd/parley/manpage"},
	{".", "cmd/parley", "test/process", "test/networks"},
	{"experiments/interfaces/ingo"},
}

// drivers own time, network and goroutines. All other packages are cores: they are
// stepped or called, without sockets, clocks and chance.
var drivers = either(only("runner"), below("internal/process/clock", "internal/net/pki", "internal/storage/permit", "internal/net/rpc", "internal/storage/source", "internal/storage/checkpoint", "internal/artifact/versions",
	"internal/process/garbage", "internal/process/memory", "internal/storage/scratch", "internal/net/dial", "internal/net/origin", "internal/net/reach", "internal/usermodel/modelprocess",
	"ps/psserver", "ps/psclient", "ps/psbench", "coordinator/coordserver", "datashard/connector/store", "datashard/connector/stage", "datashard/connector/stream", "datashard/connector/lake/catalog", "node", "serve", "cmd"))

// wired are the packages that may know gRPC and its messages.
var wired = but(either(only("runner"), below("proto", "internal/net/rpc", "internal/net/reach", "ps/psserver", "ps/psclient", "ps/psbench", "coordinator/coordserver", "node", "cmd", ".")),
	below("node/gossip", "node/httpapi"))

// controlled are the cores whose input and output are the control messages: the coordinator and its simulation.
var controlled = either(only("coordinator"), only("test/sim"))

// messaged are the packages that may use the module of protobuf. datashard/connector/store/protobuf takes its
// encoding alone.
var messaged = not(but(not(either(wired, controlled)), below("datashard/connector/store/protobuf", "datashard/connector/store/kudu", "predict/export")))

// A ban keeps imports out of packages although floors and order would allow them.
// Paths of this module are written without its name. Each path, of what is imported
// and of who is banned, stands for the folder with all packages below it.
type ban struct {
	imports string
	banned  scope
	reason  string
}

var bans = []ban{
	{"proto", not(either(wired, controlled)), "only drivers and the coordinator know the messages between nodes"},
	{"google.golang.org/grpc", not(wired), "gRPC belongs to drivers and to internal/net/rpc"},
	{"google.golang.org/protobuf", not(messaged), "protobuf belongs to drivers, the coordinator and internal/net/rpc"},
	{"net", not(drivers), "a core is stepped: its driver owns the network"},
	{"internal/process/clock", not(drivers), "a core is stepped: its driver owns the clock and passes the time in"},
	{"os/signal", not(below("cmd")), "only the command line handles signals; everything else has a context"},
	{"math/rand", but(not(drivers), below("test/sim", "runner/tune/search", "internal/testing/eventqueue", "internal/testing/testmodel", "custom")), "chance comes from (seed, purpose, position), as in internal/plan"},
	{"golang.org/x/sync/errgroup", below("ps", "trainer", "datashard", "predict", "method", "internal/artifact", "node/agent", "runner/survey", "runner/crossval"),
		"a panic in its goroutines would end the node with all jobs: use internal/process/panics"},
	{"C", everywhere, "the binary is static: no cgo"},

	// The simulation drives cores under one event heap.
	{"internal/net/rpc", below("test/sim"), "the simulation has a network of its own"},
	{"node", below("test/sim"), "drivers have clocks and goroutines: a seed would not replay a run"},
	{"serve", below("test/sim"), "drivers have clocks and goroutines: a seed would not replay a run"},
	{"ps/psserver", below("test/sim"), "drivers have clocks and goroutines: a seed would not replay a run"},
	{"ps/psclient", below("test/sim"), "drivers have clocks and goroutines: a seed would not replay a run"},
	{"ps/psbench", below("test/sim"), "drivers have clocks and goroutines: a seed would not replay a run"},
	{"coordinator/coordserver", below("test/sim"), "drivers have clocks and goroutines: a seed would not replay a run"},
	{"datashard", below("test/sim"), "the simulation makes its rows: files would make it slow and less repeatable"},
}

// A use of a name that packages may not mention.
type forbidden struct {
	importPath string
	names      []string
	banned     scope
	reason     string
}

var forbiddenUses = []forbidden{
	{"time", []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick"}, not(drivers),
		"a core is stepped: its driver owns the clock and passes the time in"},
	{"os", []string{"Exit"}, not(below("cmd")), "only the command line ends the process: return an error"},
	{"fmt", []string{"Print", "Printf", "Println", "Fprint", "Fprintf", "Fprintln"}, below("cmd"),
		"users' text must not reach a terminal raw: print with internal/report/display, which escapes its operands"},
	{"log", []string{"Fatal", "Fatalf", "Fatalln"}, everywhere, "only the command line ends the process: return an error"},
}

// excepted lists the uses that are right where they are, as "package name", and
// why. A line that is not needed any more is a fault.
var excepted = map[string]string{
	"datashard/parsebench time.Now":   "a benchmark measures time",
	"datashard/parsebench time.Since": "a benchmark measures time",

	"custom os.Exit":                        "Serve is the main function of a user's program",
	"internal/testing/testmodel os.Exit":    "the model exits when a test asks for it",
	"internal/testing/testmodel time.Sleep": "the model hangs when a test asks for it",
}

// A third-party module, the folders that may import it, and why it is there at all.
// docs/adr/0001-dependencies.md says more.
type dependency struct {
	path   string
	users  scope
	reason string
}

var dependencies = []dependency{
	{"github.com/hashicorp/memberlist", below("node/gossip"), "gossip membership, behind one package"},
	{"github.com/hashicorp/yamux", below("node/launch"), "several connections through the pipes of one ssh"},
	{"go.etcd.io/raft/v3", below("node/raftgroup"), "coordinators that agree, behind one package"},
	{"google.golang.org/grpc", wired, "all that is between processes"},
	{"google.golang.org/protobuf", messaged, "the messages of gRPC, and of stores that speak protobuf"},
	{"google.golang.org/genproto/googleapis/rpc", below("internal/net/rpc"), "error details that carry a kind over the wire"},
	{"github.com/spf13/cobra", below("cmd/parley"), "subcommands and flags"},
	{"github.com/spf13/pflag", below("cmd/parley"), "the flags of cobra"},
	{"golang.org/x/term", below("cmd/parley"), "is this a terminal, and how wide"},
	{"go.yaml.in/yaml", below("internal/job", "cmd/parley"), "the job file with line numbers"},
	{"github.com/invopop/jsonschema", below("internal/job"), "the schema of the job file from its types"},
	{"github.com/google/renameio", below("node/access", "runner", "internal/artifact", "internal/storage/checkpoint", "coordinator/coordserver", "node/launch", "serve", "cmd/parley"), "files that are replaced in one step"},
	{"github.com/klauspost/compress", below("datashard", "runner", "internal/migrate", "internal/net/rpc", "internal/storage/checkpoint", "internal/storage/source"), "zstd, and a faster gzip"},
	{"github.com/zeebo/xxh3", below("datashard", "predict/corpus", "internal/net/wire", "internal/feature/datastats", "node/agent", "node/upload", "node/launch"), "hashes rows, key lists, orders and uploads at memory speed"},
	{"golang.org/x/text", below("internal/text", "internal/feature", "internal/feature/datastats", "internal/parse/charset", "datashard", "cmd/parley"), "Unicode normalization, encodings and display widths"},
	{"github.com/blevesearch/snowballstem", below("internal/text"), "stemmers"},
	{"github.com/zoomio/stopwords", below("internal/text/lexicon"), "stop word lists, which prediction must not link"},
	{"github.com/twmb/murmur3", below("internal/text", "internal/feature", "internal/feature/datastats", "datashard"), "the hash of features that scikit-learn and Vowpal Wabbit use"},
	{"github.com/apache/arrow-go/v18", below("datashard/format/columnar", "datashard/shardcache"), "Arrow IPC files"},
	{"github.com/andybalholm/brotli", below("datashard/format/columnar"), "Parquet pages"},
	{"github.com/pierrec/lz4/v4", below("datashard/format/columnar"), "Parquet pages"},
	{"github.com/RoaringBitmap/roaring/v2", below("datashard/connector/lake"), "deletion vectors"},
	{"github.com/parquet-go/parquet-go", below("datashard/format/columnar"), "Parquet files"},
	{"github.com/jackc/pgx/v5", below("datashard/connector/store/postgres"), "the protocol of PostgreSQL"},
	{"go.mongodb.org/mongo-driver/v2", below("datashard/connector/store/mongodb"), "the protocol of MongoDB"},
	{"github.com/cenkalti/backoff/v7", drivers, "retries with exponential backoff"},
	{"github.com/minio/minio-go/v7", below("internal/storage/source"), "objects in S3"},
	{"github.com/Azure/azure-sdk-for-go/sdk", below("internal/storage/source"), "objects in Azure Blob Storage"},
	{"google.golang.org/api", below("internal/storage/source"), "objects in Google Cloud Storage"},
	{"github.com/twmb/franz-go", below("datashard/connector/stream"), "the protocol of Kafka"},
	{"github.com/aws/aws-sdk-go-v2", below("datashard/connector/stream", "internal/storage/source"), "Kinesis, and the credential chain of AWS"},
	{"github.com/aws/smithy-go", below("internal/storage/source"), "the logger of the AWS SDK"},
	{"github.com/colinmarc/hdfs/v2", below("internal/storage/source"), "files in HDFS, by its own protocol"},
	{"golang.org/x/oauth2", below("internal/storage/source"), "logs in to Google as its own clients do"},
	{"gorgonia.org/gorgonia", below("method/neural/mlp", "internal/numeric/expression/symbolic", "custom/graph", "examples/gorgonia"), "differentiates networks, custom losses and users' graphs"},
	{"gorgonia.org/tensor", below("method/neural/mlp", "custom/graph"), "shapes and types of gorgonia's values"},
	{"github.com/chewxy/hm", below("method/neural/mlp"), "types of gorgonia's operations"},
	{"gonum.org/v1/gonum", below("internal/numeric/smallfit", "runner/tune", "internal/artifact/inference", "internal/diagnostics/selfcheck", "internal/diagnostics/leakage",
		"runner/survey", "predict/evaluate"), "statistics and linear algebra on which no model hash depends"},
	{"github.com/prometheus/client_golang", below("node/httpapi", "serve"), "metrics, and what the Go runtime and the process say of themselves"},
	{"github.com/prometheus/client_model", below("node"), "the messages in which members send their metrics"},
	{"golang.org/x/time", below("serve"), "the limit on requests a second"},
	{"golang.org/x/sync", not(but(below("proto", "internal"), below("internal/process/panics"))), "groups of goroutines that end together"},
	{"golang.org/x/sys", below("node", "internal/storage/dirswap", "internal/storage/rowstore", "internal/storage/scratch", "internal/artifact", "internal/process/simd", "internal/net/rpc", "internal/usermodel/modelprocess"), "renames that exchange, early writeback, passing open files, TCP options, and what the processor can do"},
}

// testDependencies may be imported by tests of any package, beside what the
// package itself may.
var testDependencies = []string{
	"github.com/google/go-cmp",
	"github.com/cockroachdb/datadriven",
	"go.uber.org/goleak",
	"gorgonia.org/gorgonia",
	"gonum.org/v1/gonum",
	"github.com/santhosh-tekuri/jsonschema",
}

// scope is a choice of packages.
type scope func(pkg string) bool

// mentioned has the folders that the scopes above name. One without a package is a fault.
var mentioned []string

// below chooses folders with all packages below them.
func below(folders ...string) scope {
	mentioned = append(mentioned, folders...)
	return func(pkg string) bool {
		return slices.ContainsFunc(folders, func(f string) bool { return within(pkg, f) })
	}
}

// only chooses one package, without those below it.
func only(folder string) scope {
	mentioned = append(mentioned, folder)
	return func(pkg string) bool { return pkg == folder }
}

func either(a, b scope) scope { return func(pkg string) bool { return a(pkg) || b(pkg) } }

func not(s scope) scope { return func(pkg string) bool { return !s(pkg) } }

// but chooses what s does, without what others does.
func but(s, others scope) scope { return func(pkg string) bool { return s(pkg) && !others(pkg) } }

func everywhere(string) bool { return true }

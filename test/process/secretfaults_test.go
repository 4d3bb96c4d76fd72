package process

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"
)

// faultyFiles serves files that are wrong in some way, to clients with any password and signature.
func faultyFiles(t *testing.T) string {
	files := map[string]string{
		"good.csv":    carRows(60),
		"good":        carRows(60),
		"badrow.csv":  carRows(200) + "1,2\n",
		"badrows.csv": "power,shop,town,y\n1\n2\n",
		"empty.csv":   "",
		"header.csv":  "power,shop,town,y\n",
		"other.csv":   "a,b\n1,2\n3,4\n",
		"twice.csv":   "y,y\n1,2\n",
		"bad.parquet": "PAR1 and no more",
		"bad.csv.gz":  gzipped(t, carRows(60))[:100],
		"long.txt":    "a\nb\nc\nd\ne\nf\ng\nh\ni\n",
		"short.txt":   "a\n",
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, found := files[path.Base(r.URL.Path)]
		switch {
		case r.URL.Path == "/denied.csv":
			http.Error(w, "no access to "+r.URL.String(), http.StatusForbidden)
		case r.URL.Path == "/loop.csv":
			http.Redirect(w, r, r.URL.String(), http.StatusFound)
		case !found:
			http.Error(w, "there is no "+r.URL.String(), http.StatusNotFound)
		default:
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
		}
	}))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// faultyAddresses returns addresses with a password and a signature, of all sources that take them. The files fail in
// each way, or not at all. The other sources get answers that they do not understand.
func faultyAddresses(host string) (files, others []string) {
	for name := range strings.FieldsSeq("good.csv good badrow.csv badrows.csv empty.csv header.csv other.csv twice.csv " +
		"bad.parquet bad.csv.gz denied.csv loop.csv none.csv folder/") {
		files = append(files, fmt.Sprintf("http://me:%s@%s/%s?sig=%[1]s", planted, host, name))
	}
	for scheme := range strings.FieldsSeq("s3 gs az hdfs webhdfs hbase neo4j ftp") {
		others = append(others, fmt.Sprintf("%s://me:%s@%s/rows.csv?sig=%[2]s", scheme, planted, host))
	}
	others = append(others, "az://box/rows.csv?sv=1&sig="+planted, "HTTP://"+host+"/other.csv?sig="+planted)
	return files, append(others, "exec:true "+planted, "exec:echo a,b # "+planted)
}

// localSecretsTest runs commands without a cluster. Cloud clients find only the test's server.
func localSecretsTest(t *testing.T, host string) *secretsTest {
	s := &secretsTest{place: newPlace(t)}
	s.env = append(plantedEnv(s.place, "http://"+host), "XDG_CACHE_HOME="+s.path("cache"))
	s.write("cars.csv", carRows(60))
	s.write("cars.yaml", "data: {train: cars.csv, label: y}\nmodel: linear\noutput: out\n")
	s.ok("train", "cars.yaml")
	return s
}

// try runs a command line in which ADDRESS stands for an address, whether it fails or not.
func (s *secretsTest) try(line, address string) {
	args := strings.Split(line, " ")
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "ADDRESS", address)
	}
	o := s.run(args...)
	for said := range strings.Lines(o.stdout + o.stderr) {
		s.said.WriteString(line + ": " + said)
	}
}

// TestSecretsStayInCommands: no command prints or writes the secrets of an address, whatever is wrong with its data.
func TestSecretsStayInCommands(t *testing.T) {
	longTest(t)
	host := faultyFiles(t)
	s := localSecretsTest(t, host)
	files, others := faultyAddresses(host)
	for i, address := range append(files, others...) {
		for _, line := range []string{
			"train cars.yaml data.train=ADDRESS output=N",
			"train cars.yaml data.test=ADDRESS output=N-test",
			"train ADDRESS --label y --model linear output=N-draft",
			"data profile ADDRESS --html N.html",
			"data profile ADDRESS --json",
			"data check cars.yaml data.train=ADDRESS --quarantine N.jsonl",
			"data convert ADDRESS N-parts --parts 2",
			"predict out ADDRESS --keep town",
			"evaluate out ADDRESS --json --html N-evaluation.html",
		} {
			s.try(strings.NewReplacer("=N", fmt.Sprint("=n", i), " N", fmt.Sprint(" n", i)).Replace(line), address)
		}
	}
	s.write("given/rows.mtx", "%%MatrixMarket matrix coordinate real general\n2 2 2\n1 1 1\n2 2 1\n")
	at := func(name string) string { return strings.Replace(files[0], "good.csv", name, 1) }
	for _, name := range []string{"long.txt", "short.txt", "empty.csv", "none.txt"} {
		s.try("train job.yaml data.train.vocab=ADDRESS output=vocab-"+name, at(name))
		s.try("train job.yaml data.train.path=given/rows.mtx data.train.labels=ADDRESS output=labels-"+name, at(name))
	}
	for _, line := range []string{
		"train cars.yaml model.init=ADDRESS output=init",
		"train cars.yaml model.start_from=ADDRESS output=start",
		"train cars.yaml output=ADDRESS",
		"train cars.yaml data.train.path=ADDRESS data.train.where=none>1 output=where",
		"train cars.yaml data.train.path=ADDRESS data.train.version=1 output=version",
		"train ADDRESS --label none output=label",
		"train ADDRESS",
		"data profile ADDRESS --job",
		"tune cars.yaml data.train.path=ADDRESS model.l2=0.1,1 --folds 2",
		"train cars.yaml data.train={path:\t'ADDRESS',format:\tnone}",
		"train cars.yaml data.label=y ADDRESS",
		"train cars.csv --label y --model linear data.test=ADDRESS output=tested",
		"train cars.yaml data.train=ADDRESS run.publish.keep=2 output=published",
		"model versions published --json",
		"runs published",
		"train cars.yaml data.train=ADDRESS run.until=now output=stream",
		"data convert ADDRESS none.csv --select none",
		"evaluate out cars.csv --against ADDRESS",
		"serve ADDRESS --http 127.0.0.1:0",
		"predict ADDRESS cars.csv",
		"predict out cars.csv --out ADDRESS",
		"predict out ADDRESS --table rows",
		"predict out ADDRESS --vocab long.txt",
		"predict out shop.rows --catalog ADDRESS",
		"data convert cars.csv ADDRESS",
		"model show ADDRESS",
		"model export out --to npz --out ADDRESS",
	} {
		s.try(line, files[0])
	}
	for _, text := range []string{"data: {train: '%s', label: y", "data: {train: [%s]}", "data: {train: {path: '%s', format: none}}", "data: %s"} {
		s.write("given/job.yaml", fmt.Sprintf(text, files[0]))
		s.try("train given/job.yaml", "")
	}
	if !strings.Contains(s.said.String(), "http://***@"+host+"/other.csv?***: data.label.column: no column") {
		t.Error("no message names the file that lacks a column")
	}
	s.check()
}

// TestSecretsStayInFailedJobs: nor does a cluster, in its logs, pages and responses.
func TestSecretsStayInFailedJobs(t *testing.T) {
	longTest(t)
	host := faultyFiles(t)
	s := startSecretsTest(t, "http://"+host, false)
	s.write("cars.yaml", "data: {label: y}\nmodel: linear\n")
	files, _ := faultyAddresses(host)
	var jobs []string
	for i, address := range files[:len(files)-1] { // the command itself refuses the last one
		jobs = append(jobs, s.command(exitDone, "train", "cars.yaml", "data.train.path="+address, fmt.Sprint("output=n", i), "--detach"))
	}
	s.command(exitFailed, append([]string{"wait"}, jobs...)...)
	for _, id := range jobs {
		s.look(id)
	}
	s.check()
}

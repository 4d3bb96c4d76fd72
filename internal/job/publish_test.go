package job

import (
	"strings"
	"testing"
)

const publishingJob = "{data: {train: /lake.csv, label: y, holdout: 0.1}, model: logistic, run: {publish: {}}, output: /m}"

func TestRequirementsOfBatchJobs(t *testing.T) {
	for overrides, fault := range map[string]string{
		"run.publish.require=auc>0.5,pr_auc>0,rows>9,psi<1,psi.a.b<1,difference.auc>0,difference.logloss.low<=0": "",
		"run.publish.always=false data.holdout=null":                                                             "",
		"run.publish.require=auc>0.5 data.holdout=null":                                                          "set data.holdout or data.test",
		"run.publish.require=rmse<1":                                                                             "has no metric rmse",
		"run.publish.require=weighted_auc>0":                                                                     "has no metric weighted_auc",
		"run.publish.require=weighted_auc>0 data.weight=w":                                                       "",
		"run.publish.require=difference.ece<0":                                                                   "has no difference.ece",
		"run.publish.require=difference.auc.middle<0":                                                            "has no difference.auc.middle",
		"run.publish.require=explained>0 model=lsi data.label=null":                                              "",
		"run.publish.require=difference.explained>0 model=lsi data.label=null":                                   "cannot be compared",
		"run.publish.require=psi<1 model=lda data.label=null":                                                    "drift is not measured",
		"run.publish.require=difference.auc>0 run.until=now data.holdout=null":                                   "a stream is not compared",
		"run.publish.every=1h":                                                                                   "is only for streams",
		"run.publish.always=true":                                                                                "is only for streams",
	} {
		_, err := Parse("job.yaml", []byte(publishingJob), strings.Fields(overrides))
		if (err == nil) != (fault == "") || err != nil && !strings.Contains(err.Error(), fault) {
			t.Errorf("%s: %v, want %q", overrides, err, fault)
		}
	}
}

func TestIdentity(t *testing.T) {
	identity := func(overrides ...string) string {
		j, err := Parse("job.yaml", []byte(publishingJob), overrides)
		if err != nil {
			t.Fatal(err)
		}
		return j.Identity()
	}
	for override, same := range map[string]bool{
		"run.publish.require=auc>0.5": true, "run.publish.keep=9": true, "output=/other": true, "name=other": true,
		"data.train.path=/moved.csv": true, "run.max_trainers=1": true,
		"model.l2=0.1": false, "data.holdout=0.2": false, "data.train.where=a>1": false, "data.refit=true": false,
		"model.init=/earlier": false, "model.start_from=/earlier": false,
	} {
		if (identity(override) == identity()) != same {
			t.Errorf("%s: the identity is the same: %t", override, !same)
		}
	}
	for _, key := range []string{"model.init", "model.start_from"} {
		here := identity("output=/a/m", key+"=/a/m")
		if moved := identity("output=/b/m", key+"=/b/m"); moved != here {
			t.Errorf("%s: moving the project changes the identity", key)
		}
		if same := identity("output=/a/m", key+"=/a/other") == here; same != (key == "model.start_from") {
			t.Errorf("%s: another earlier model gives the same identity: %t", key, same)
		}
	}
}

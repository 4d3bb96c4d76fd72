package process

import (
	"flag"
	"path"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

// quickTests are those of go test -short. They use each main command and family of models once. All others, including
// new ones, belong to the full run.
var quickTests = []func(*testing.T){
	TestBackup,
	TestConformanceHasAllKindsAndMethods,
	TestConvertTrain,
	TestDataErrors,
	TestDev,
	TestEvaluate,
	TestExport,
	TestFM,
	TestGAM,
	TestInterruptCluster,
	TestJSON,
	TestJobErrors,
	TestModelsOfTransform8PredictAsBefore,
	TestNetwork,
	TestPredict,
	TestRecommend,
	TestServeSparse,
	TestStreamOfEarlierRelease,
	TestTopics,
	TestTrainOnData,
	TestTreesAreShownAndExplained,
}

// selectQuickTests limits a run with -short to quickTests, unless -run selects the tests.
func selectQuickTests() error {
	flag.Parse()
	selected := flag.Lookup("test.run").Value
	if !testing.Short() || selected.String() != "" {
		return nil
	}
	var names []string
	for _, test := range quickTests {
		qualified := runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name()
		names = append(names, path.Ext(qualified)[1:])
	}
	return selected.Set("^(" + strings.Join(names, "|") + ")$")
}

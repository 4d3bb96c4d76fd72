package test

import (
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
)

// TestGPUJob checks that the patch leaves a cluster of one pod, which has a GPU, PyTorch and the module.
func TestGPUJob(t *testing.T) {
	objects := build(t, "../gpu")
	spec := objects[indexed].(*batch.Job).Spec
	container := spec.Template.Spec.Containers[0]
	gpus := container.Resources.Limits["nvidia.com/gpu"]
	if *spec.Completions != 1 || *spec.Parallelism != 1 || gpus.Value() != 1 || !strings.HasPrefix(container.Image, "parley-torch:") {
		t.Errorf("%d pods of the image %s have %d GPUs each", *spec.Completions, container.Image, gpus.Value())
	}
	for _, variable := range container.Env {
		if variable.Name == "WORLD_SIZE" && variable.Value != "1" {
			t.Errorf("the pod waits for %s nodes", variable.Value)
		}
	}
	files := objects["ConfigMap parley-indexed"].(*core.ConfigMap).Data
	if !strings.Contains(files["job.yaml"], "device: cuda") || files["model.py"] == "" {
		t.Errorf("the pod has the files %v", files)
	}
}

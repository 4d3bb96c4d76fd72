// Package test checks the manifests of a cluster. It builds them as kubectl apply -k does and
// decodes them into Kubernetes API types, so that an unknown field
// is an error. It is a separate module, so that Parley does not depend on Kubernetes.
package test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

// kinds creates an object of each kind that the manifests may contain.
var kinds = map[string]func() meta.Object{
	"v1 ConfigMap":                       func() meta.Object { return &core.ConfigMap{} },
	"v1 Service":                         func() meta.Object { return &core.Service{} },
	"apps/v1 Deployment":                 func() meta.Object { return &apps.Deployment{} },
	"apps/v1 StatefulSet":                func() meta.Object { return &apps.StatefulSet{} },
	"batch/v1 Job":                       func() meta.Object { return &batch.Job{} },
	"networking.k8s.io/v1 NetworkPolicy": func() meta.Object { return &networking.NetworkPolicy{} },
	"policy/v1 PodDisruptionBudget":      func() meta.Object { return &policy.PodDisruptionBudget{} },
	"v1 PersistentVolumeClaim":           func() meta.Object { return &core.PersistentVolumeClaim{} },
}

// build returns the objects of a kustomization by name.
func build(t *testing.T, dir string) map[string]meta.Object {
	t.Helper()
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), dir)
	if err != nil {
		t.Fatal(err)
	}
	objects := map[string]meta.Object{}
	for _, r := range built.Resources() {
		text, err := r.AsYAML()
		if err != nil {
			t.Fatal(err)
		}
		o := decode(t, text)
		objects[r.GetKind()+" "+o.GetName()] = o
	}
	return objects
}

// decode is strict: unknown and repeated keys are errors.
func decode(t *testing.T, text []byte) meta.Object {
	t.Helper()
	var kind meta.TypeMeta
	if err := yaml.Unmarshal(text, &kind); err != nil {
		t.Fatal(err)
	}
	create := kinds[kind.APIVersion+" "+kind.Kind]
	if create == nil {
		t.Fatalf("%s %s is no kind that this test knows", kind.APIVersion, kind.Kind)
	}
	o := create()
	if err := yaml.UnmarshalStrict(text, o); err != nil {
		t.Errorf("%s:\n%s", err, text)
	}
	return o
}

// podsOf returns the pod templates of objects that have one, by the object's name.
func podsOf(objects map[string]meta.Object) map[string]core.PodTemplateSpec {
	pods := map[string]core.PodTemplateSpec{}
	for name, o := range objects {
		switch o := o.(type) {
		case *apps.Deployment:
			pods[name] = o.Spec.Template
		case *apps.StatefulSet:
			pods[name] = o.Spec.Template
			for _, claim := range o.Spec.VolumeClaimTemplates {
				p := pods[name]
				p.Spec.Volumes = append(p.Spec.Volumes, core.Volume{Name: claim.Name})
				pods[name] = p
			}
		case *batch.Job:
			pods[name] = o.Spec.Template
		}
	}
	return pods
}

// selected returns the names of the pods that a selector matches.
func selected(t *testing.T, pods map[string]core.PodTemplateSpec, by *meta.LabelSelector) (names []string) {
	t.Helper()
	selector, err := meta.LabelSelectorAsSelector(by)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		if selector.Matches(labels.Set(pods[name].Labels)) {
			names = append(names, name)
		}
	}
	return names
}

const (
	coordinator = "StatefulSet parley-coordinator"
	server      = "StatefulSet parley-server"
	trainer     = "Deployment parley-trainer"
	train       = "Job parley-train"
)

// TestSelectors checks that the service selects all agents and no job, that the network policy admits agents
// and jobs, and that each disruption budget and controller selects only its own pods.
func TestSelectors(t *testing.T) {
	cluster, jobs := build(t, ".."), build(t, "../job")
	pods := podsOf(cluster)
	maps.Copy(pods, podsOf(jobs))
	check := func(what string, by *meta.LabelSelector, want ...string) {
		t.Helper()
		if got := selected(t, pods, by); !slices.Equal(got, want) {
			t.Errorf("%s selects %v, want %v", what, got, want)
		}
	}
	check("the service", &meta.LabelSelector{MatchLabels: cluster["Service parley"].(*core.Service).Spec.Selector}, trainer, coordinator, server)
	network := cluster["NetworkPolicy parley"].(*networking.NetworkPolicy).Spec
	check("the policy", &network.PodSelector, trainer, coordinator, server)
	check("its first peer", network.Ingress[0].From[0].PodSelector, trainer, coordinator, server)
	check("its second peer", network.Ingress[0].From[1].PodSelector, train)
	check("a budget", cluster["PodDisruptionBudget parley-server"].(*policy.PodDisruptionBudget).Spec.Selector, server)
	check("a budget", cluster["PodDisruptionBudget parley-trainer"].(*policy.PodDisruptionBudget).Spec.Selector, trainer)
	check("its controller", cluster[coordinator].(*apps.StatefulSet).Spec.Selector, coordinator)
	check("its controller", cluster[server].(*apps.StatefulSet).Spec.Selector, server)
	check("its controller", cluster[trainer].(*apps.Deployment).Spec.Selector, trainer)
}

// TestPods checks that pods have minimal privileges and time to drain, and define all volumes that
// they mount, with and without the shared volume.
func TestPods(t *testing.T) {
	for _, dir := range []string{"..", "../job"} {
		plain, shared := podsOf(build(t, dir)), podsOf(build(t, withShared(t, dir)))
		if len(plain) == 0 || len(plain) != len(shared) {
			t.Errorf("%s has %d pods, and %d with the shared volume", dir, len(plain), len(shared))
		}
		for name, pod := range plain {
			checkPod(t, name, pod.Spec)
			checkPod(t, name+" with the shared volume", shared[name].Spec)
			if n := len(shared[name].Spec.Containers[0].VolumeMounts) - len(pod.Spec.Containers[0].VolumeMounts); n != 1 {
				t.Errorf("%s: the shared volume adds %d mounts", name, n)
			}
		}
	}
}

// The agent sees the free space of the machine's disk, and not the limit of its volume, at which the pod is evicted.
func TestTrainersStayWithinTheirVolume(t *testing.T) {
	pod := podsOf(build(t, ".."))["Deployment parley-trainer"].Spec
	need := int64(5) // GiB, for temporary files
	for _, flag := range []string{"--cache-limit=%d", "--stage-limit=%d", "--max-uploads=%dGiB"} {
		var limit int64
		for _, arg := range pod.Containers[0].Args {
			_, _ = fmt.Sscanf(arg, flag, &limit) // only one argument matches
		}
		if limit == 0 {
			t.Errorf("the trainers lack %q, whose default does not depend on their volume", flag)
		}
		need += limit
	}
	data := pod.Volumes[slices.IndexFunc(pod.Volumes, func(v core.Volume) bool { return v.Name == "data" })]
	if size := data.EmptyDir.SizeLimit; size.Value() < need<<30 {
		t.Errorf("the trainers may write %d GiB to a volume of %v", need, size)
	}
}

// withShared returns a kustomization, as a user would write it, that mounts a shared volume in all pods.
func withShared(t *testing.T, dir string) string {
	t.Helper()
	here, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	overlay := t.TempDir()
	relative := func(to string) string {
		path, err := filepath.Rel(overlay, filepath.Join(here, to))
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	text := "resources: [" + relative(dir) + "]\ncomponents: [" + relative("../shared") + "]\n"
	if err := os.WriteFile(filepath.Join(overlay, "kustomization.yaml"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return overlay
}

// drain is the maximum time that an agent takes to drain, in seconds.
const drain = 30

func checkPod(t *testing.T, name string, pod core.PodSpec) {
	t.Helper()
	if grace := pod.TerminationGracePeriodSeconds; grace == nil || *grace <= drain {
		t.Errorf("%s is killed while it drains", name)
	}
	if s := pod.SecurityContext; s == nil || s.RunAsNonRoot == nil || !*s.RunAsNonRoot || s.SeccompProfile == nil || s.SeccompProfile.Type != core.SeccompProfileTypeRuntimeDefault {
		t.Errorf("%s may run as root or without a seccomp profile: %+v", name, s)
	}
	if pod.AutomountServiceAccountToken == nil || *pod.AutomountServiceAccountToken {
		t.Errorf("%s has a token of the Kubernetes API, which it does not need", name)
	}
	volumes := map[string]bool{}
	for _, v := range pod.Volumes {
		volumes[v.Name] = true
	}
	for _, c := range pod.Containers {
		s := c.SecurityContext
		if s == nil || s.AllowPrivilegeEscalation == nil || *s.AllowPrivilegeEscalation || s.ReadOnlyRootFilesystem == nil || !*s.ReadOnlyRootFilesystem ||
			s.Capabilities == nil || !slices.Equal(s.Capabilities.Drop, []core.Capability{"ALL"}) {
			t.Errorf("%s may do more than it needs: %+v", name, s)
		}
		if c.Resources.Requests.Cpu().IsZero() || c.Resources.Limits.Memory().IsZero() {
			t.Errorf("%s requests no processor time or has no limit of memory", name)
		}
		for _, m := range c.VolumeMounts {
			if !volumes[m.Name] {
				t.Errorf("%s mounts %s, which it does not have", name, m.Name)
			}
		}
	}
}

// TestClaim decodes the one manifest that belongs to no kustomization.
func TestClaim(t *testing.T) {
	text, err := os.ReadFile("../shared/claim.yaml")
	if err != nil {
		t.Fatal(err)
	}
	claim := decode(t, text).(*core.PersistentVolumeClaim)
	for name, pod := range podsOf(build(t, withShared(t, ".."))) {
		if !slices.ContainsFunc(pod.Spec.Volumes, func(v core.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claim.Name
		}) {
			t.Errorf("%s does not mount the claim %s", name, claim.Name)
		}
	}
}

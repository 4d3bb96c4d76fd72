// Package test checks the manifests of a cluster. It builds them as kubectl apply -k does and
// decodes them into Kubernetes API types, so that an unknown field
// is an error. It is a separate module, so that Parley does not depend on Kubernetes.
package test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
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
	"v1 Pod":                             func() meta.Object { return &core.Pod{} },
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
	indexed     = "Job parley-indexed"
)

// TestSelectors checks that the service selects all agents and no job, that the network policy admits agents
// and jobs, and that each disruption budget and controller selects only its own pods.
func TestSelectors(t *testing.T) {
	cluster, jobs, ranks := build(t, ".."), build(t, "../job"), build(t, "../indexed")
	pods := podsOf(cluster)
	maps.Copy(pods, podsOf(jobs))
	maps.Copy(pods, podsOf(ranks))
	check := func(what string, by *meta.LabelSelector, want ...string) {
		t.Helper()
		if got := selected(t, pods, by); !slices.Equal(got, want) {
			t.Errorf("%s selects %v, want %v", what, got, want)
		}
	}
	check("the service", &meta.LabelSelector{MatchLabels: cluster["Service parley"].(*core.Service).Spec.Selector}, trainer, coordinator, server)
	check("the indexed Job's service", &meta.LabelSelector{MatchLabels: ranks["Service parley-indexed"].(*core.Service).Spec.Selector}, indexed)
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

// kustomizations are the directories that users apply.
var kustomizations = []string{"..", "../job", "../indexed"}

// TestImages checks that all pods run the version of this checkout. With the tag latest, nodes would pull the image at
// every start.
func TestImages(t *testing.T) {
	version := regexp.MustCompile(`const Release = "(.*)"`).FindSubmatch(read(t, "../../../internal/net/protocol/protocol.go"))[1]
	for _, dir := range kustomizations {
		for name, pod := range podsOf(build(t, dir)) {
			if got, want := pod.Spec.Containers[0].Image, "parley:"+string(version); got != want {
				t.Errorf("%s has the image %s, want %s: change newTag in %s/kustomization.yaml", name, got, want, dir)
			}
		}
	}
}

// TestIndexedJob checks that a change of the Job's completions is enough to change its size, and that the address of
// rank 0 is the name that Kubernetes gives to pod 0.
func TestIndexedJob(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../indexed")); err != nil {
		t.Fatal(err)
	}
	larger := strings.Replace(string(read(t, "../indexed/train.yaml")), "completions: 3", "completions: 12", 1)
	if err := os.WriteFile(filepath.Join(dir, "train.yaml"), []byte(larger), 0o644); err != nil {
		t.Fatal(err)
	}
	objects := build(t, dir)
	job := objects[indexed].(*batch.Job)
	pod, env := job.Spec.Template.Spec, map[string]string{}
	for _, e := range pod.Containers[0].Env {
		env[e.Name] = e.Value
	}
	if *job.Spec.Parallelism != 12 || env["WORLD_SIZE"] != "12" {
		t.Errorf("12 completions give a parallelism of %d, and WORLD_SIZE=%s", *job.Spec.Parallelism, env["WORLD_SIZE"])
	}
	if service, ok := objects["Service "+pod.Subdomain].(*core.Service); !ok || service.Spec.ClusterIP != core.ClusterIPNone {
		t.Errorf("the subdomain %q is not a headless service", pod.Subdomain)
	}
	if want := job.Name + "-0." + pod.Subdomain; env["MASTER_ADDR"] != want {
		t.Errorf("MASTER_ADDR is %s, and pod 0 is %s", env["MASTER_ADDR"], want)
	}
}

// TestPods checks that pods have minimal privileges and time to drain, and define all volumes that
// they mount, with and without the shared volume.
func TestPods(t *testing.T) {
	for _, dir := range kustomizations {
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
	need := int64(10) // GiB, for checkpoints
	for _, flag := range []string{"--cache-limit=%d", "--stage-limit=%d", "--max-uploads=%dGiB"} {
		var limit int64
		for _, arg := range pod.Containers[0].Args {
			_, _ = fmt.Sscanf(arg, flag, &limit) // only one argument matches
		}
		if limit == 0 {
			t.Errorf("the trainers lack %q, whose default does not depend on their volume", flag)
		}
		if request := pod.Containers[0].Resources.Requests.StorageEphemeral(); request.Value() <= limit<<30 {
			t.Errorf("the trainers request %v of storage, which %q alone may fill", request, flag)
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
		if c.Resources.Requests.StorageEphemeral().IsZero() {
			t.Errorf("%s requests no ephemeral storage, so it is among the first to be evicted from a full disk", name)
		}
		for _, m := range c.VolumeMounts {
			if !volumes[m.Name] {
				t.Errorf("%s mounts %s, which it does not have", name, m.Name)
			}
		}
	}
}

// TestClaim decodes the manifests that belong to no kustomization, and checks that all pods mount the claim.
func TestClaim(t *testing.T) {
	claim := decode(t, read(t, "../shared/claim.yaml")).(*core.PersistentVolumeClaim)
	pods := podsOf(build(t, withShared(t, "..")))
	pods["the pod for copying"] = core.PodTemplateSpec{Spec: decode(t, read(t, "../shared/copy.yaml")).(*core.Pod).Spec}
	for name, pod := range pods {
		if !slices.ContainsFunc(pod.Spec.Volumes, func(v core.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claim.Name
		}) {
			t.Errorf("%s does not mount the claim %s", name, claim.Name)
		}
	}
}

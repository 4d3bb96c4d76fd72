package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/storage/permit"
	"parley/internal/storage/source"
	parleyv1 "parley/proto/parley/v1"
)

// claimPrefix begins the names of claims.
const claimPrefix = ".parley-claim-"

// claimText is the content of a claim file.
const claimText = "A Parley job will write its results here. The node that finds this file writes the results and then removes it.\n"

// claimLocation is the output directory or URL of a job, in which a claim file marks where the results belong.
type claimLocation struct {
	output string
	remote *source.Remote // nil for a directory
}

func claimLocationOf(output string, options source.Options) claimLocation {
	if !strings.Contains(output, "://") {
		return claimLocation{output: output}
	}
	return claimLocation{output: strings.TrimRight(output, "/"), remote: source.New(options)}
}

func (p claimLocation) close() {
	if p.remote != nil {
		p.remote.Close()
	}
}

func (p claimLocation) write(ctx context.Context, file string) error {
	if p.remote != nil {
		return p.remote.Put(ctx, p.output+"/"+file, strings.NewReader(claimText), int64(len(claimText)))
	}
	if err := os.MkdirAll(p.output, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(p.output, file), []byte(claimText), 0o644)
}

func (p claimLocation) has(ctx context.Context, file string) (bool, error) {
	if p.remote != nil {
		return p.remote.Exists(ctx, p.output+"/"+file)
	}
	_, err := os.Lstat(filepath.Join(p.output, file))
	return err == nil, nil // a directory that cannot be read is not the client's
}

// hasResults reports whether the output already has a job's results: a report that names the model with this hash, and
// the model itself.
func (p claimLocation) hasResults(ctx context.Context, sha256 string) bool {
	var got artifact.Report
	text, err := p.read(ctx, artifact.ReportFile)
	if err != nil || json.Unmarshal(text, &got) != nil || got.ModelSHA256 != sha256 || sha256 == "" {
		return false
	}
	whole, _ := p.has(ctx, artifact.ModelDir+"/"+artifact.ModelFile) // uploaded after the report, so check it too
	return whole
}

func (p claimLocation) read(ctx context.Context, file string) ([]byte, error) {
	if p.remote == nil {
		return os.ReadFile(filepath.Join(p.output, file))
	}
	found, err := p.remote.List(ctx, p.output+"/"+file)
	if err != nil || len(found) != 1 {
		return nil, errors.Join(err, fs.ErrNotExist)
	}
	object, err := p.remote.Open(ctx, found[0])
	if err != nil {
		return nil, err
	}
	defer object.Close() // read only
	stream := object.Stream(ctx)
	text, err := io.ReadAll(stream)
	return text, errors.Join(err, stream.Close())
}

// remove removes a claim, and a directory that was made for it and has nothing else.
func (p claimLocation) remove(ctx context.Context, c *parleyv1.Claim) error {
	if p.remote != nil {
		return p.remote.Delete(ctx, p.output+"/"+c.GetFile())
	}
	err := os.Remove(filepath.Join(p.output, c.GetFile()))
	if c.GetFresh() {
		os.Remove(p.output) // fails unless it is empty
	}
	return err
}

// Claim writes a claim file to the output of a detached job.
func Claim(ctx context.Context, output string, force bool, options source.Options) (*parleyv1.Claim, error) {
	p := claimLocationOf(output, options)
	defer p.close()
	_, err := os.Stat(output)
	c := &parleyv1.Claim{File: claimPrefix + strings.ToLower(rand.Text()), Force: force, Fresh: p.remote == nil && errors.Is(err, fs.ErrNotExist)}
	return c, p.write(ctx, c.GetFile())
}

// Unclaim removes the claim of a job that was rejected.
func Unclaim(ctx context.Context, output string, c *parleyv1.Claim, options source.Options) {
	p := claimLocationOf(output, options)
	defer p.close()
	_ = p.remove(ctx, c) // a leftover claim file does no harm
}

// mayWrite checks the policy for an output, for the files that are opened for writing, and for the directories of
// versions. Other files are replaced, so links do not matter.
func mayWrite(permit *permit.Policy, output string) error {
	for _, file := range []string{"", "/" + artifact.EventsFile, "/" + artifact.QuarantineFile, "/" + artifact.VersionsDir,
		"/" + artifact.RejectedDir, "/" + versions.LockFile} {
		if err := permit.Write(output + file); err != nil {
			return err
		}
	}
	return nil
}

// Deliver writes the results of a job that is over to its output, as parley train does, if its
// claim is there and the permit lets jobs write there. A node calls it.
func (c *Client) Deliver(ctx context.Context, m *parleyv1.Deliver, permit *permit.Policy, options source.Options) (found bool, err error) {
	claim := m.GetClaim()
	if !strings.HasPrefix(claim.GetFile(), claimPrefix) || strings.ContainsAny(claim.GetFile(), `/\`) {
		return false, fmt.Errorf("invalid claim file name %q", claim.GetFile())
	}
	p := claimLocationOf(m.GetOutput(), options)
	defer p.close()
	if m.GetDone() {
		return true, p.remove(ctx, claim)
	}
	if found, err = p.has(ctx, claim.GetFile()); !found || err != nil {
		return false, err
	}
	if err := mayWrite(permit, m.GetOutput()); err != nil {
		return true, err
	}
	c.pass = m.GetPass()
	s, err := c.Status(ctx, m.GetJob())
	if err != nil {
		return true, err
	}
	j, err := job.Decode(s.GetJobs()[0].GetSpec())
	if err != nil {
		return true, err
	}
	if j.Publishes() {
		return true, c.deliverVersion(ctx, m, j, options)
	}
	var report artifact.Report
	_ = json.Unmarshal(s.GetJobs()[0].GetReport(), &report) // a failed job has none
	if p.hasResults(ctx, report.ModelSHA256) {              // the coordinator has not heard that it was done
		return true, nil
	}
	there, err := artifact.Open(m.GetOutput())
	interrupted := err == nil && there.SHA256() == report.ModelSHA256 // an earlier delivery ended before the report
	force := claim.GetForce() || interrupted
	to, err := OpenOutput(ctx, m.GetOutput(), force, options)
	if err != nil {
		return true, err
	}
	defer to.Close()
	log := NewEventWriter(to, j, m.GetResume())
	defer log.Close()
	_, err = artifact.Open(to.Dir)
	log.Replaces = err == nil && !interrupted
	return true, c.copyResults(ctx, to, m.GetJob(), log, force)
}

// deliverVersion is Deliver for a batch job with run.publish. Repeating it adds no second version.
func (c *Client) deliverVersion(ctx context.Context, m *parleyv1.Deliver, j *job.Job, options source.Options) error {
	j.Output = m.GetOutput() // the job of a status has no secrets
	to, _, err := OpenVersions(ctx, j, options)
	if err != nil {
		return err
	}
	defer to.Close()
	if err := to.ClearCandidate(); err != nil {
		return err
	}
	log := NewEventWriter(to, j, false)
	defer log.Close()
	return c.copyResults(ctx, to, m.GetJob(), log, m.GetClaim().GetForce())
}

// copyResults writes the events of a job that is over, and its model and report if it is done.
func (c *Client) copyResults(ctx context.Context, to *Output, id string, log *EventWriter, force bool) error {
	outcome, err := c.Follow(ctx, id, log)
	switch {
	case err != nil:
		return err
	case outcome.GetFault() != nil:
		return log.Err
	}
	_, err = c.Save(to, id, outcome, log, force)
	return err
}

package launch

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"parley/internal/net/dial"
	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// sighting is the result of looking for rank 0 on one host.
type sighting struct {
	*parleyv1.DescribeReply
	err error
}

// addHosts adds names or IP addresses at which rank 0 may be.
func (f *follower) addHosts(hosts ...string) {
	for _, host := range hosts {
		if host != "" && !slices.Contains(f.hosts, host) {
			f.hosts = append(f.hosts, host)
		}
	}
}

// locate asks all hosts that may be rank 0 for the address of its node. This also votes in its addressElection.
func (f *follower) locate(ctx context.Context, network rpc.TCP) (address string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*dialTimeout)
	defer cancel()
	sightings := make(chan sighting, len(f.hosts))
	for _, host := range f.hosts {
		go func() {
			reply, err := f.describe(ctx, network, host)
			sightings <- sighting{reply, err}
		}()
	}
	var electing error
	var failures []string
	for range cap(sightings) {
		switch s := <-sightings; {
		case s.GetCoordinator() != "" || param.KindOf(s.err) == param.Invalid:
			return s.GetCoordinator(), s.err
		case s.err == nil:
			f.addHosts(s.GetGroup()...)
			electing = errors.New("it answers, but waits for other ranks")
		default:
			failures = append(failures, s.err.Error())
		}
	}
	return "", cmp.Or(electing, errors.New(cmp.Or(strings.Join(failures, "; "), "MASTER_ADDR is not set")))
}

// describe calls Describe on the first port of a host that proves to have the launch's secret.
func (f *follower) describe(ctx context.Context, network rpc.TCP, host string) (*parleyv1.DescribeReply, error) {
	var failure error
	ports := f.rank.ports(f.settings.Ports)
	for _, address := range withPorts(host, ports) {
		err := reach(ctx, network, address)
		if errors.As(err, new(x509.UnknownAuthorityError)) {
			kind := param.Retryable
			if host == f.rank.Host && len(ports) == 1 { // rank 0 can be nowhere else
				kind = param.Invalid
			}
			failure = param.Errorf(kind, "the process at %s has another secret, or belongs to another job: %s, "+
				"and each job its own MASTER_PORT", address, secretAdvice)
		}
		if err != nil {
			failure = cmp.Or(failure, err)
			continue
		}
		conn, err := network.Dial(address, rpc.Control)
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		voter := fmt.Sprintf(voterFormat, f.rank.Number, f.rank.Size)
		return parleyv1.NewClusterClient(conn).Describe(ctx, &parleyv1.DescribeRequest{Node: voter})
	}
	return nil, failure
}

// slurmAddress returns the NodeAddr of a Slurm node whose name does not resolve, and otherwise "".
func slurmAddress(ctx context.Context, name string) string {
	if name == "" {
		return ""
	}
	if _, err := dial.System.Resolve(ctx, name); err == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	text, _ := exec.CommandContext(ctx, "scontrol", "show", "node", name).Output() // on error nothing matches
	if match := regexp.MustCompile(`NodeAddr=(\S+)`).FindSubmatch(text); match != nil {
		return string(match[1])
	}
	return ""
}

package launch

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"parley/internal/linalg/buffer"
)

// PortsVariable is the environment variable that gives Settings.Ports.
const PortsVariable = "PARLEY_PORTS"

// Ports is an inclusive range of ports. The zero value leaves the choice to the system.
type Ports struct{ First, Last int }

// ParsePorts reads FIRST-LAST. An empty text gives the zero value.
func ParsePorts(text string) (p Ports, err error) {
	first, last, _ := strings.Cut(text, "-")
	p.First, _ = strconv.Atoi(first) // what is no number is out of range
	p.Last, _ = strconv.Atoi(last)
	if text != "" && (p.First < 1 || p.Last <= p.First || p.Last > 65535) {
		return p, fmt.Errorf("%q is not a range of at least two ports, such as 7700-7709", text)
	}
	return p, nil
}

// from lists the ports, beginning at an offset and wrapping around.
func (p Ports) from(offset int) (ports []string) {
	size := p.Last - p.First + 1
	for i := range size {
		ports = append(ports, strconv.Itoa(p.First+(offset+i)%size))
	}
	return ports
}

// withPorts returns the addresses of some ports on a host.
func withPorts(host string, ports []string) []string {
	return buffer.Map(ports, func(port string) string { return net.JoinHostPort(host, port) })
}

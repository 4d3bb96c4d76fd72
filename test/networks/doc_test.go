// Package networks trains a job on agent processes in Linux network namespaces, under the conditions of real networks:
// host names, dual stacks, firewalls, a wrong MTU, packet loss, delay and NAT. table_test.go lists the cases.
//
// Each case has a router and hosts of its own. Their namespaces have no names and no link to this machine's network,
// and they disappear with the test, even if that is killed. The tests need root, ip and nft, and skip without them.
//
//	go test ./test/networks                                  the quick cases
//	go test ./test/networks -long -timeout 1h                all cases
//	go test ./test/networks -long -v -run /mtu-to-server/    one row of the table, with the times of its steps
//
// -parley FILE tests that binary instead of building one. -logs DIR keeps the output of every process.
package networks

# Prints the source and the destination of each IPv4 packet that a rule logs to the group. The first line is `ready`.
# The numbers are those of linux/netlink.h and linux/netfilter/nfnetlink_log.h.
use strict;

my ($AF_NETLINK, $SOCK_RAW, $NETLINK_NETFILTER, $EINTR, $ENOBUFS) = (16, 3, 12, 4, 105);
my ($NLMSG_ERROR, $NFULNL_MSG_PACKET, $NFULNL_MSG_CONFIG, $REQUEST_WITH_ACK) = (2, 0x400, 0x401, 5);
my ($NFULA_CFG_CMD, $NFULA_CFG_MODE, $NFULA_CFG_QTHRESH, $NFULA_PAYLOAD) = (1, 2, 5, 9);
my ($BIND, $COPY_PACKET, $IP_HEADER_BYTES) = (1, 2, 20);
my ($HEADER_BYTES, $DATAGRAM_BYTES_MAX) = (20, 65536);

my ($group) = @ARGV;

sub aligned { ($_[0] + 3) & ~3 }

sub attribute {
  my ($type, $value) = @_;
  return pack 'S S a* x!4', 4 + length $value, $type, $value;
}

sub report {
  my ($message) = @_;
  my ($type, $error) = unpack 'x4 S x10 l', $message;
  if ($type == $NLMSG_ERROR) {
    die "the kernel refused the group: error $error" if $error;
    print "ready\n";
  }
  return if $type != $NFULNL_MSG_PACKET;
  for (my $at = $HEADER_BYTES; $at < length $message;) {
    my ($length, $attribute) = unpack 'S S', substr $message, $at;
    printf "%vd %vd\n", unpack 'x16 a4 a4', substr $message, $at if $attribute == $NFULA_PAYLOAD;
    $at += aligned($length);
  }
}

# The title replaces this program's text. Perl would pad it with spaces, which ps prints.
$0 = pack 'a16384', "tepui-packet-log $group";
$| = 1;
socket(my $socket, $AF_NETLINK, $SOCK_RAW, $NETLINK_NETFILTER) or die "socket: $!";
# With a threshold of one packet, the kernel does not wait for more.
my $request = pack('C C n', 0, 0, $group)
  . attribute($NFULA_CFG_CMD, pack 'C', $BIND)
  . attribute($NFULA_CFG_MODE, pack 'N C x', $IP_HEADER_BYTES, $COPY_PACKET)
  . attribute($NFULA_CFG_QTHRESH, pack 'N', 1);
syswrite $socket, pack 'L S S x8 a*', 16 + length $request, $NFULNL_MSG_CONFIG, $REQUEST_WITH_ACK, $request
  or die "write: $!";
while (1) {
  if (defined sysread $socket, my $datagram, $DATAGRAM_BYTES_MAX) {
    report(substr $datagram, 0, aligned(unpack 'L', $datagram), '') while length $datagram;
  } elsif ($! != $EINTR && $! != $ENOBUFS) {
    die "read: $!";
  }
}

# Prints the changes of tables, rules or elements, as `nft monitor` does with the same argument, but only up to the name
# of the chain or set. It omits repeated lines. The numbers are those of linux/netlink.h and linux/netfilter/nf_tables.h.
use strict;

my ($AF_NETLINK, $SOCK_RAW, $NETLINK_NETFILTER, $NFNLGRP_NFTABLES) = (16, 3, 12, 7);
my ($SOL_SOCKET, $SO_RCVBUFFORCE, $EINTR, $ENOBUFS) = (1, 33, 4, 105);
my ($NFT_MSG_NEWGEN, $TABLE_ATTRIBUTE, $CHAIN_OR_SET_ATTRIBUTE) = (15, 1, 2);
my ($HEADER_BYTES, $DATAGRAM_BYTES_MAX) = (20, 65536);
my %FAMILIES = (1 => 'inet', 2 => 'ip', 3 => 'arp', 5 => 'netdev', 7 => 'bridge', 10 => 'ip6');
my %COMMANDS = (
  tables => { 0 => 'add table', 2 => 'delete table', 26 => 'delete table' },
  rules => { 6 => 'add rule', 8 => 'delete rule', 28 => 'delete rule' },
  elements => { 12 => 'add element', 14 => 'delete element', 30 => 'delete element' },
);

my ($objects, $buffer_bytes) = @ARGV;
my ($last_line, $last_sender) = ('', 0);

sub aligned { ($_[0] + 3) & ~3 }

sub names_in {
  my ($message) = @_;
  my ($at, $table, $name) = ($HEADER_BYTES);
  while ($at < length $message && !(defined $table && defined $name)) {
    my ($length, $type, $text) = unpack 'S S Z*', substr $message, $at;
    $table = $text if $type == $TABLE_ATTRIBUTE;
    $name = $text if $type == $CHAIN_OR_SET_ATTRIBUTE;
    $at += aligned($length);
  }
  return $objects eq 'tables' ? $table : "$table $name";
}

sub report {
  my ($message) = @_;
  my ($type, $sender, $family) = unpack 'x4 S x6 L C', $message;
  $type &= 0xff;
  # Another sender shows the end of a transaction even if its last messages were lost.
  if ($type == $NFT_MSG_NEWGEN || $sender != $last_sender) {
    print "# new generation\n" if $last_line ne '';
    ($last_line, $last_sender) = ('', $sender);
  }
  my $command = $COMMANDS{$objects}{$type} or return;
  my $line = "$command $FAMILIES{$family} " . names_in($message) . " \n";
  print $line if $line ne $last_line;
  $last_line = $line;
}

# The title replaces this program's text. Perl would pad it with spaces, which ps prints.
$0 = pack 'a16384', "tepui-nft-monitor $objects";
$| = 1;
socket(my $socket, $AF_NETLINK, $SOCK_RAW, $NETLINK_NETFILTER) or die "socket: $!";
setsockopt($socket, $SOL_SOCKET, $SO_RCVBUFFORCE, pack 'i', $buffer_bytes);
bind($socket, pack 'S x2 L L', $AF_NETLINK, 0, 1 << ($NFNLGRP_NFTABLES - 1)) or die "bind: $!";
while (1) {
  if (defined sysread $socket, my $datagram, $DATAGRAM_BYTES_MAX) {
    report(substr $datagram, 0, aligned(unpack 'L', $datagram), '') while length $datagram;
  } elsif ($! == $ENOBUFS) {
    print "# ERROR: notifications were lost\n";
  } elsif ($! != $EINTR) {
    die "read: $!";
  }
}

# Reads requests from stdin, forks a shim for each, and exits on EOF. Without arguments, it only tests whether it can run here.
# It may use only the modules of Debian's essential package perl-base.
use strict;
use Fcntl ();
use POSIX ();

# Linux 5.3 added this system call, with the same number on every architecture that Node supports.
my $PIDFD_OPEN = 434;
exit(syscall($PIDFD_OPEN, $$ + 0, 0) < 0) unless @ARGV;

my ($agent, $umask, $SHIM_STATUS_FD, $SHIM_FAILED_CODE, $OUTPUT_BLOCK_BYTES, $OUTPUT_DRAIN_BLOCKS_MAX, $DISK_FULL_NOTICE) = @ARGV;
my ($id, $dir, $oom_score, @owner, @cgroups, @environment, @argv, @streams);

sub write_all { POSIX::write($_[0], $_[1], length $_[1]) == length $_[1] }
sub report { write_all($SHIM_STATUS_FD, "$_[0]\n") }
sub abandon { report("failed $id $_[0]: $!"); POSIX::_exit($SHIM_FAILED_CODE) }
sub fail { write_all(2, "tepui: $_[0]: $!\n"); POSIX::_exit($_[1] // $SHIM_FAILED_CODE) }

# The title replaces this program's text. Perl would pad it with spaces, which ps prints.
sub set_title { $0 = pack 'a16384', $_[0] }

sub put {
  my ($path, $text, $flags) = @_;
  my $fd = POSIX::open($path, Fcntl::O_WRONLY | $flags, 0600) // return 0;
  my $is_written = write_all($fd, $text);
  POSIX::close($fd);
  return $is_written;
}

## The shim's child, which becomes the command.

# For the choice of the file, see confine.sh.
sub join_cgroup {
  my ($path) = @_;
  put("$path/tasks", 0) or put("$path/cgroup.procs", 0) or fail("cannot join $path");
}

# The command's start time serves as an upper bound for the shim's.
sub record_start {
  my $fd = POSIX::open('/proc/self/stat') // fail('cannot read /proc/self/stat');
  POSIX::read($fd, my $stat, 4096);
  POSIX::close($fd);
  my $shim = getppid() . substr($stat, index($stat, ' '));
  put("$dir/started", $stat . $shim, Fcntl::O_CREAT) or fail("cannot write $dir/started");
}

sub run_command {
  POSIX::dup2(fileno $_->{writer}, $_->{fd}) for @streams;
  POSIX::setsid();
  $SIG{$_} = 'DEFAULT' for qw(HUP INT TERM);
  record_start();
  !@owner or chown(@owner, '.') or fail('cannot change the owner of the sandbox');
  # Some sandboxes reject the write, which must not fail the launch.
  put('/proc/self/oom_score_adj', $oom_score);
  umask $umask;
  %ENV = @environment;
  join_cgroup($_) for @cgroups;
  report("ready $id");
  POSIX::close($SHIM_STATUS_FD);
  $SIG{PIPE} = 'DEFAULT';
  exec { $argv[0] } @argv or fail("cannot execute $argv[0]", $! == POSIX::ENOENT ? 127 : 126);
}

## The output. The shim keeps reading when the disk is full, and reports how much it dropped.

sub open_stream {
  my ($path, $fd) = @_;
  open(my $file, '>>', $path) or abandon('cannot open an output file');
  pipe(my $reader, my $writer) or abandon('cannot create a pipe');
  # Any user of the task may reopen the pipe as /dev/stdout or /dev/stderr.
  chmod 0666, $writer;
  return { fd => $fd, file => $file, reader => $reader, writer => $writer, missing => 0 };
}

sub notice { sprintf $DISK_FULL_NOTICE, $_[0]{missing} }

sub append_notice {
  my ($stream) = @_;
  return 1 unless $stream->{missing};
  my $text = notice($stream);
  $stream->{missing} = 0 if syswrite($stream->{file}, $text) == length $text;
  return !$stream->{missing};
}

# If the notice does not fit either, it overwrites the last bytes of the file.
sub force_notice {
  my ($stream) = @_;
  return if append_notice($stream);
  my ($file, $text) = ($stream->{file}, notice($stream));
  fcntl $file, Fcntl::F_SETFL, 0;
  sysseek($file, -length($text), Fcntl::SEEK_END) and syswrite $file, $text;
  fcntl $file, Fcntl::F_SETFL, Fcntl::O_APPEND;
}

sub copy_block {
  my ($stream) = @_;
  my $bytes = sysread($stream->{reader}, my $block, $OUTPUT_BLOCK_BYTES);
  return delete $stream->{reader} unless $bytes;
  my $written = append_notice($stream) && syswrite $stream->{file}, $block;
  $stream->{missing} += $bytes - $written;
}

sub open_streams { grep { $_->{reader} } @streams }

# Waits for output or for the other descriptors. Returns the bits of those that were ready, or an empty string.
sub copy_ready {
  my ($timeout, @others) = @_;
  my $bits = '';
  vec($bits, $_, 1) = 1 for @others, map { fileno $_->{reader} } open_streams();
  return '' unless select($bits, undef, undef, $timeout) > 0;
  vec($bits, fileno $_->{reader}, 1) and copy_block($_) for open_streams();
  return $bits;
}

## The shim. The output is in its files before the exit is recorded, so the agent does not have to wait for it.

sub supervise {
  my ($pid) = @_;
  my $exited = syscall $PIDFD_OPEN, $pid, 0;
  if ($exited < 0) { kill 'KILL', $pid } else { 1 until vec(copy_ready(undef, $exited), $exited, 1) }
  kill 'KILL', -$pid;
  waitpid $pid, 0;
  my $code = $? & 127 ? 128 + ($? & 127) : $? >> 8;
  for (1 .. $OUTPUT_DRAIN_BLOCKS_MAX) { last unless open_streams() && length copy_ready(0) }
  force_notice($_) for @streams;
  put("$dir/exit", sprintf "%03d\n", $code);
  report("ended $id $code");
}

sub run_shim {
  ($dir, $oom_score, my ($script, $sandbox, $out, $err, @lists)) = split /\0/, $_[0], -1;
  for my $list (\@owner, \@cgroups, \@environment, \@argv) {
    my $length = shift @lists;
    @$list = splice @lists, 0, $length;
  }
  # A restarted agent looks for this argument, and abandons the launches that were still queued.
  set_title("tepui-shim\0$script");
  return unless kill 0, $agent;
  $SIG{CHLD} = 'DEFAULT';
  chdir $sandbox or abandon('cannot enter the sandbox');
  @streams = (open_stream($out, 1), open_stream($err, 2));
  # Until here, killing the helper's process group stops a shim from opening paths that are no longer valid.
  POSIX::setsid();
  my $pid = fork // abandon('cannot fork');
  run_command() unless $pid;
  close $_->{writer} for @streams;
  supervise($pid);
  # A process that has escaped from the task can hold a pipe open. The agent waits for the shim, so a child copies the rest.
  return if !open_streams() || fork;
  copy_ready(undef) while open_streams();
  force_notice($_) for @streams;
}

set_title('tepui-launcher');
$SIG{$_} = 'IGNORE' for qw(CHLD HUP INT PIPE TERM);
open my $requests, '<&', \*STDIN or die;
open STDIN, '<', '/dev/null' or die;
while (my $header = <$requests>) {
  ($id, my $bytes) = split ' ', $header;
  last unless read($requests, my $request, $bytes) == $bytes;
  my $pid = fork;
  report("failed $id cannot fork: $!") unless defined $pid;
  next if $pid // 1;
  close $requests;
  run_shim($request);
  POSIX::_exit(0);
}

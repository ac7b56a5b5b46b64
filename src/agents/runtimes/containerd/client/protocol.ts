// The subset of containerd's gRPC API (version 1.6) that the runtime uses. The messages have no package because the
// wire format uses only field numbers; method paths have the full service names.

/** Parsed once per connection by protobufjs. */
export const PROTOCOL = `
syntax = "proto3";

message Empty {}
message Timestamp { int64 seconds = 1; int32 nanos = 2; }
message Any { string type_url = 1; bytes value = 2; }
message FieldMask { repeated string paths = 1; }
message Descriptor { string media_type = 1; string digest = 2; int64 size = 3; map<string, string> annotations = 5; }
message Mount { string type = 1; string source = 2; string target = 3; repeated string options = 4; }

message VersionResponse { string version = 1; string revision = 2; }

message Namespace { string name = 1; map<string, string> labels = 2; }
message CreateNamespaceRequest { Namespace namespace = 1; }
message CreateNamespaceResponse { Namespace namespace = 1; }

message ContainerRuntime { string name = 1; Any options = 2; }
message Container {
  string id = 1;
  map<string, string> labels = 2;
  string image = 3;
  ContainerRuntime runtime = 4;
  Any spec = 5;
  string snapshotter = 6;
  string snapshot_key = 7;
}
message CreateContainerRequest { Container container = 1; }
message CreateContainerResponse { Container container = 1; }
message ListContainersRequest { repeated string filters = 1; }
message ListedContainer { string id = 1; string image = 3; }
message ListContainerMessage { ListedContainer container = 1; }
message GetContainerRequest { string id = 1; }
message GetContainerResponse { Container container = 1; }
message DeleteContainerRequest { string id = 1; }

enum TaskStatus { UNKNOWN = 0; CREATED = 1; RUNNING = 2; STOPPED = 3; PAUSED = 4; PAUSING = 5; }
message TaskProcess {
  string container_id = 1;
  string id = 2;
  uint32 pid = 3;
  TaskStatus status = 4;
  uint32 exit_status = 9;
  Timestamp exited_at = 10;
}
message CreateTaskRequest {
  string container_id = 1;
  repeated Mount rootfs = 3;
  string stdin = 4;
  string stdout = 5;
  string stderr = 6;
  bool terminal = 7;
}
message CreateTaskResponse { string container_id = 1; uint32 pid = 2; }
message StartTaskRequest { string container_id = 1; string exec_id = 2; }
message PauseTaskRequest { string container_id = 1; }
message StartTaskResponse { uint32 pid = 1; }
message ExecProcessRequest {
  string container_id = 1;
  string stdin = 2;
  string stdout = 3;
  string stderr = 4;
  bool terminal = 5;
  Any spec = 6;
  string exec_id = 7;
}
message DeleteProcessRequest { string container_id = 1; string exec_id = 2; }
message ResizePtyRequest { string container_id = 1; string exec_id = 2; uint32 width = 3; uint32 height = 4; }
message CloseIORequest { string container_id = 1; string exec_id = 2; bool stdin = 3; }
message DeleteTaskRequest { string container_id = 1; }
message DeleteTaskResponse { string id = 1; uint32 pid = 2; uint32 exit_status = 3; Timestamp exited_at = 4; }
message GetTaskRequest { string container_id = 1; string exec_id = 2; }
message GetTaskResponse { TaskProcess process = 1; }
message ListTasksRequest { string filter = 1; }
message ListTasksResponse { repeated TaskProcess tasks = 1; }
message KillTaskRequest { string container_id = 1; string exec_id = 2; uint32 signal = 3; bool all = 4; }

message ShimRequest { string service = 1; string method = 2; bytes payload = 3; }
message ShimStatus { int32 code = 1; string message = 2; }
message ShimResponse { ShimStatus status = 1; bytes payload = 2; }
message ShimState { TaskStatus status = 4; uint32 exit_status = 9; }

message Image { string name = 1; map<string, string> labels = 2; Descriptor target = 3; }
message GetImageRequest { string name = 1; }
message GetImageResponse { Image image = 1; }
message ListImagesRequest { repeated string filters = 1; }
message ListImagesResponse { repeated Image images = 1; }
message DeleteImageRequest { string name = 1; bool sync = 2; }
message CreateImageRequest { Image image = 1; }
message CreateImageResponse { Image image = 1; }
message UpdateImageRequest { Image image = 1; FieldMask update_mask = 2; }
message UpdateImageResponse { Image image = 1; }

message ContentInfo { string digest = 1; int64 size = 2; map<string, string> labels = 5; }
message ContentInfoRequest { string digest = 1; }
message ContentInfoResponse { ContentInfo info = 1; }
message UpdateContentRequest { ContentInfo info = 1; FieldMask update_mask = 2; }
message UpdateContentResponse { ContentInfo info = 1; }
message ReadContentRequest { string digest = 1; int64 offset = 2; int64 size = 3; }
message ReadContentResponse { int64 offset = 1; bytes data = 2; }
enum WriteAction { STAT = 0; WRITE = 1; COMMIT = 2; }
message WriteContentRequest {
  WriteAction action = 1;
  string ref = 2;
  int64 total = 3;
  string expected = 4;
  int64 offset = 5;
  bytes data = 6;
  map<string, string> labels = 7;
}
message WriteContentResponse { WriteAction action = 1; int64 offset = 4; int64 total = 5; string digest = 6; }
message AbortContentRequest { string ref = 1; }

message PrepareSnapshotRequest { string snapshotter = 1; string key = 2; string parent = 3; map<string, string> labels = 4; }
message PrepareSnapshotResponse { repeated Mount mounts = 1; }
message CommitSnapshotRequest { string snapshotter = 1; string name = 2; string key = 3; map<string, string> labels = 4; }
message MountsRequest { string snapshotter = 1; string key = 2; }
message MountsResponse { repeated Mount mounts = 1; }
message RemoveSnapshotRequest { string snapshotter = 1; string key = 2; }
message SnapshotInfo { string name = 1; string parent = 2; }
message StatSnapshotRequest { string snapshotter = 1; string key = 2; }
message StatSnapshotResponse { SnapshotInfo info = 1; }

message SnapshotUsageRequest { string snapshotter = 1; string key = 2; }
message SnapshotUsageResponse { int64 size = 1; int64 inodes = 2; }

message DiffRequest { repeated Mount left = 1; repeated Mount right = 2; string media_type = 3; string ref = 4; }
message DiffResponse { Descriptor diff = 3; }
message ApplyDiffRequest { Descriptor diff = 1; repeated Mount mounts = 2; }
message ApplyDiffResponse { Descriptor applied = 1; }

message Lease { string id = 1; map<string, string> labels = 3; }
message CreateLeaseRequest { string id = 1; map<string, string> labels = 3; }
message CreateLeaseResponse { Lease lease = 1; }
message DeleteLeaseRequest { string id = 1; bool sync = 2; }
message LeasedResource { string id = 1; string type = 2; }
message AddLeasedResourceRequest { string id = 1; LeasedResource resource = 2; }

message SubscribeRequest { repeated string filters = 1; }
message Envelope { Timestamp timestamp = 1; string namespace = 2; string topic = 3; Any event = 4; }
message TaskExit { string container_id = 1; string id = 2; uint32 pid = 3; uint32 exit_status = 4; Timestamp exited_at = 5; }
message TaskOOM { string container_id = 1; }
`;

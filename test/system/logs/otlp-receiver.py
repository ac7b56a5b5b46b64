"""An OTLP/HTTP receiver on OpenTelemetry's own protobuf definitions. It appends each record to the file argv[2] as JSON."""
import gzip
import json
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest, ExportLogsServiceResponse


def rows_of(request):
    for logs in request.resource_logs:
        for record in (record for scope in logs.scope_logs for record in scope.log_records):
            fields = {each.key: each.value.string_value for each in [*logs.resource.attributes, *record.attributes]}
            stream = fields.pop("log.iostream")
            yield {"fields": fields, "stream": stream, "time": record.time_unix_nano / 1e9, "text": record.body.string_value}


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path != "/v1/logs" or self.headers["Authorization"] != "Bearer sesame":
            return self.send_error(401)
        rows = list(rows_of(ExportLogsServiceRequest.FromString(gzip.decompress(body))))
        with open(sys.argv[2], "a") as file:
            file.write("".join("\n" + json.dumps(row) for row in rows))
        response = ExportLogsServiceResponse()
        response.partial_success.rejected_log_records = sum(row["text"] == "reject me" for row in rows)
        self.send_response(200)
        self.send_header("Content-Type", "application/x-protobuf")
        self.end_headers()
        self.wfile.write(response.SerializeToString())


HTTPServer((sys.argv[1], 4318), Receiver).serve_forever()

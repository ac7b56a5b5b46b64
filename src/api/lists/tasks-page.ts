// Builds one page of the task list, sorted by launch time.

import type { Chunks } from "../../contract/codec/composer.ts";
import type { ReadView } from "../../state/checkpoint/read-view.ts";
import type { Framework, Task } from "../../state/model.ts";
import { ReadFilter } from "../../state/read-filter.ts";
import { encodeListItem, spliceLists } from "../endpoints/legacy/state.ts";
import { taskJson } from "../endpoints/legacy/views.ts";
import type { Steps } from "./build-queue.ts";
import type { TasksQuery } from "./queries.ts";

export function* tasksPage(readView: ReadView, query: TasksQuery): Steps<Chunks> {
  readView.skipAgents();
  const { offset, limit, isAscending } = query;
  const found = yield* findTasks(readView, query);
  found.sort((a, b) => a.launchedAt - b.launchedAt);
  // Tasks of the same millisecond must be reversed too.
  if (!isAscending) found.reverse();
  yield;
  const tasks: Uint8Array[] = [];
  for (const task of found.slice(offset, offset + limit)) {
    tasks.push(Buffer.from(encodeListItem(taskJson(readView.readTask(task)))));
    yield;
  }
  return spliceLists({ tasks: [] }, { tasks });
}

/** Reads only ids, roles and launch times, which never change. */
function* findTasks(readView: ReadView, { frameworkId, taskId, reader }: TasksQuery): Steps<Task[]> {
  const filter = reader === undefined ? null : new ReadFilter(reader);
  const found: Task[] = [];
  for (const framework of [...readView.frameworks, ...readView.completedFrameworks]) {
    const all = frameworkId === null || framework.id === frameworkId ? listsOf(readView, framework) : [];
    for (const list of all) {
      for (const task of list)
        if ((taskId === null || task.id === taskId) && filter?.canViewTask(framework, task) !== false)
          found.push(task);
      yield;
    }
  }
  return found;
}

function listsOf(readView: ReadView, framework: Framework): readonly (readonly Task[])[] {
  return [
    readView.tasksOf(framework),
    readView.unreachableTasksOf(framework),
    readView.completedTasksOf(framework),
  ];
}

// Builds one page of the task list, sorted by launch time.
import type { Pieces } from "../../contract/composed.ts";
import type { Moment } from "../../state/checkpoint/moment.ts";
import type { Framework, Task } from "../../state/model.ts";
import { taskOf } from "../paths/shown.ts";
import { item, objectWith } from "../paths/state.ts";
import type { Steps } from "./answers.ts";
import type { AskedTasks } from "./questions.ts";

export function* tasksPage(moment: Moment, asked: AskedTasks): Steps<Pieces> {
  moment.skipAgents();
  const { offset, limit, isAscending } = asked;
  const found = yield* wantedTasks(moment, asked);
  found.sort((a, b) => (isAscending ? a.launchedAt - b.launchedAt : b.launchedAt - a.launchedAt));
  yield;
  const tasks: Uint8Array[] = [];
  for (const task of found.slice(offset, offset + limit)) {
    tasks.push(Buffer.from(item(taskOf(moment.taskThen(task)))));
    yield;
  }
  return objectWith({ tasks: [] }, { tasks });
}

/** Reads only ids and launch times, which never change. */
function* wantedTasks(moment: Moment, { frameworkId, taskId }: AskedTasks): Steps<Task[]> {
  const found: Task[] = [];
  for (const framework of [...moment.frameworks, ...moment.completedFrameworks]) {
    const all = frameworkId === null || framework.id === frameworkId ? listsOf(moment, framework) : [];
    for (const list of all) {
      for (const task of list) if (taskId === null || task.id === taskId) found.push(task);
      yield;
    }
  }
  return found;
}

function listsOf(moment: Moment, framework: Framework): readonly (readonly Task[])[] {
  return [
    moment.tasksOf(framework),
    moment.unreachableTasksOf(framework),
    moment.completedTasksOf(framework),
  ];
}

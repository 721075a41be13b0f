import { ActivityAction } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { changeActivityCommand } from "./change-activity.ts";

export default changeActivityCommand(ActivityAction.DISCARD);

"""moto's server, made to return what it was sent.

moto drops some settings and invents others, so that no Terraform plan would ever be empty. These
patches store and return them. Like AWS, it refuses to force-delete a group that retains instances. It
also handles one request at a time, and does not repeat the work of a request that an SDK retries.
"""

import threading
from xml.etree import ElementTree

from moto.autoscaling import models
from moto.autoscaling.exceptions import ValidationError
from moto.autoscaling.responses import AutoScalingResponse
from moto.ec2.models.launch_templates import LaunchTemplateBackend
from moto.moto_server.werkzeug_app import DomainDispatcherApplication
from moto.s3.responses import S3Response
from moto.server import main
from werkzeug.wrappers import Response

DROPPED = {
    "AvailabilityZoneDistribution": "availability_zone_distribution",
    "DefaultInstanceWarmup": "default_instance_warmup",
    "InstanceLifecyclePolicy": "instance_lifecycle_policy",
    "InstanceMaintenancePolicy": "instance_maintenance_policy",
}
REMEMBERED_RESPONSES = 1000


def after(cls, name, change):
    """Calls change(self, result) after each call of the method."""
    original = getattr(cls, name)

    def patched(self, *arguments, **keywords):
        result = original(self, *arguments, **keywords)
        change(self, result)
        return result

    setattr(cls, name, patched)


def store_group_settings(request, _):
    parameters = request._get_params()
    group = request.autoscaling_backend.autoscaling_groups[parameters["AutoScalingGroupName"]]
    for parameter, attribute in DROPPED.items():
        if parameter in parameters:
            setattr(group, attribute, parameters[parameter])


def unless_retaining(delete):
    def patched(request):
        parameters = request._get_params()
        group = request.autoscaling_backend.autoscaling_groups.get(parameters["AutoScalingGroupName"])
        triggers = getattr(group, "instance_lifecycle_policy", {}).get("RetentionTriggers", {})
        if parameters.get("ForceDelete") and triggers.get("TerminateHookAbandon") == "retain":
            raise ValidationError(
                "You can't force delete this Auto Scaling group because the TerminateHookAbandon retention"
                " trigger is set to retain. Change the retention trigger to terminate and try again"
            )
        return delete(request)

    return patched


def forget_notification(hook, _):
    hook.role_arn = hook.notification_target_arn = None


def correct_policy(policy, _):
    policy.enabled = True
    policy.predictive_scaling_configuration = policy.predictive_scaling_configuration or None


def separate_template_tags(_, template):
    """The template's own tags are not part of its data."""
    data = template.default_version().data
    data["TagSpecifications"] = [
        tags for tags in data.get("TagSpecifications", []) if tags["ResourceType"] != "launch-template"
    ]


def store_bucket_tags(request, _):
    """Those that CreateBucket names."""
    if "<CreateBucketConfiguration" not in str(request.body):
        return
    found = ElementTree.fromstring(request.body).iterfind("{*}Tags/{*}Tag")
    if tags := {tag.findtext("{*}Key"): tag.findtext("{*}Value") for tag in found}:
        request.backend.put_bucket_tagging(request.bucket_name, tags)


def once_and_in_turn(dispatch):
    """moto's backends are not thread-safe, and it ignores the client tokens that make a retry safe on AWS.

    All attempts of one SDK call have the same invocation id, so a retry gets the first successful response.
    """
    lock, responses = threading.Lock(), {}

    def patched(self, environ, start_response):
        invocation = environ.get("HTTP_AMZ_SDK_INVOCATION_ID")
        with lock:
            response = responses.get(invocation)
            if response is None:
                response = Response.from_app(dispatch.__get__(self), environ, buffered=True)
                if invocation and response.status_code < 300:
                    responses[invocation] = response
                if len(responses) > REMEMBERED_RESPONSES:
                    del responses[next(iter(responses))]
        start_response(response.status, response.headers.to_wsgi_list())
        return [response.get_data()]

    return patched


if __name__ == "__main__":
    DomainDispatcherApplication.__call__ = once_and_in_turn(DomainDispatcherApplication.__call__)
    after(AutoScalingResponse, "create_auto_scaling_group", store_group_settings)
    after(AutoScalingResponse, "update_auto_scaling_group", store_group_settings)
    delete = AutoScalingResponse.delete_auto_scaling_group
    AutoScalingResponse.delete_auto_scaling_group = unless_retaining(delete)
    after(models.LifecycleHook, "__init__", forget_notification)
    after(models.FakeScalingPolicy, "__init__", correct_policy)
    after(LaunchTemplateBackend, "create_launch_template", separate_template_tags)
    after(S3Response, "_bucket_response_put", store_bucket_tags)
    main()

"""cloud/common and cloud/aws with the real AWS provider. test_up_aws.py applies the module."""

from provider_case import ProviderCase


class AwsProviderTests(ProviderCase):
    def setUp(self) -> None:
        self.module = self.copy_cloud("aws")

    def test_the_common_module_is_valid(self) -> None:
        self.initialize(self.directory / "common")
        self.terraform("validate")
        self.terraform("test")

    def test_the_module_and_its_examples_are_valid(self) -> None:
        self.check_module_and_examples(self.module)
